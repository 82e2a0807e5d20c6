import type { Out, TextSink } from "./out.ts";

const REDRAW_MS = 100;
const SHOWN_AFTER_MS = 400;

interface Terminal {
  readonly context: { readonly stderr: TextSink };
  readonly out: Out;
}

/** A one-line progress counter on stderr. Silent without a terminal or with `--json`. */
export class Progress {
  readonly #session: Terminal;
  readonly #unit: string;
  readonly #enabled: boolean;
  readonly #started = performance.now();
  #drawn = 0;
  #isShown = false;

  /** `unit` names what is counted. */
  constructor(session: Terminal, unit = "files") {
    this.#unit = unit;
    this.#session = session;
    this.#enabled = session.context.stderr.isTTY === true && !session.out.json;
  }

  /** Updates the counter, at most ten times a second and only after the first 400 ms. */
  show(what: string, done: number, all?: number): void {
    const now = performance.now();
    if (!this.#enabled || now - this.#started < SHOWN_AFTER_MS || now - this.#drawn < REDRAW_MS) {
      return;
    }
    this.#drawn = now;
    this.#isShown = true;
    const share = all === undefined ? "" : ` of ${all}`;
    this.#session.context.stderr.write(`\r\u001b[2K${what}: ${done}${share} ${this.#unit}`);
  }

  /** Erases the progress line. */
  clear(): void {
    if (this.#isShown) this.#session.context.stderr.write("\r\u001b[2K");
    this.#isShown = false;
  }
}
