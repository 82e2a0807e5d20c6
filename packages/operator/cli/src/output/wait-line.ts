import { escapeTerminalLine } from "./escape.ts";
import { columnsOf } from "./fold-line.ts";
import type { Out, TextSink } from "./out.ts";

const ERASE = "\r\u001b[2K";
/** The time between two lines in a log. */
const LOG_INTERVAL_MS = 10_000;

/** Shows on stderr what a command waits for: on a terminal in one line that is redrawn, else in a few lines. */
export class WaitLine {
  readonly #stderr: TextSink;
  readonly #out: Out;
  #shownMs = Number.NEGATIVE_INFINITY;

  constructor({
    context,
    out,
  }: { readonly context: { readonly stderr: TextSink }; readonly out: Out }) {
    this.#stderr = context.stderr;
    this.#out = out;
  }

  show(text: string): void {
    if (this.#stderr.isTTY === true) {
      // A line that wraps cannot be erased.
      this.#stderr.write(ERASE + escapeTerminalLine(text).slice(0, columnsOf(this.#stderr) - 1));
    } else if (performance.now() - this.#shownMs >= LOG_INTERVAL_MS) {
      this.#out.note(text);
    } else {
      return;
    }
    this.#shownMs = performance.now();
  }

  /** Erases the line on a terminal. */
  clear(): void {
    if (this.#stderr.isTTY === true && Number.isFinite(this.#shownMs)) this.#stderr.write(ERASE);
  }
}
