import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { TABLE } from "../nftables/ruleset.ts";
import { Calm } from "./calm.ts";
import type { NftAnswer } from "./nftables-session.ts";
import { Signatures } from "./signatures.ts";

/** Options of a monitor. */
export interface NftMonitorOptions {
  /** Command that runs nft. */
  readonly command: readonly string[];
  /** Runs a transaction of the agent's own. */
  readonly load: (script: string) => Promise<NftAnswer>;
  /** Somebody else changed the agent's table, or events were lost. */
  readonly changed: () => void;
}

const RESTART_FIRST_MS = 1_000;
const RESTART_LAST_MS = 60_000;
/** Changes that come within this time are told of once. */
const TELL_MS = 100;
/** A line about the table; the names of others may begin like its own. */
const OWN_TABLE = new RegExp(` ${TABLE}(?: |$)`);

/** What the lines of a transaction have shown so far. */
type Shown = "other tables" | "the table" | "a signature";

/**
 * Follows `nft monitor` and tells of every transaction on the agent's table that another process
 * made. A monitor that ends is started again, at first after a second, at last every minute; the
 * periodic comparison covers the time between.
 */
export class NftMonitor {
  readonly #options: NftMonitorOptions;
  #child: ChildProcess | undefined;
  #timer: NodeJS.Timeout | undefined;
  #telling: NodeJS.Timeout | undefined;
  #delayMs = RESTART_FIRST_MS;
  readonly #signatures = new Signatures();
  #paused = false;
  #calm: Calm | undefined;

  constructor(options: NftMonitorOptions) {
    this.#options = options;
    this.#start();
  }

  /**
   * The latest calm. One begins with a change that is known as the agent's own: only that shows that the monitor
   * listens.
   */
  get calm(): Calm | undefined {
    return this.#calm;
  }

  /** What the next transaction of the agent has to end with, to be known as its own. */
  sign(): string {
    return this.#signatures.next().script;
  }

  /** Ends it. */
  stop(): void {
    this.pause();
    clearTimeout(this.#telling);
  }

  /**
   * Ends it until `resume`: with a listener the kernel tells of every member of a set, which makes
   * large loads several times slower.
   */
  pause(): void {
    this.#paused = true;
    this.#calm?.end();
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#child?.kill("SIGKILL");
    this.#child = undefined;
  }

  /** Goes on after `pause`. */
  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.#start();
  }

  #start(): void {
    const [binary = "nft", ...rest] = this.#options.command;
    const child = spawn(binary, [...rest, "monitor"], {
      stdio: ["ignore", "pipe", "ignore"],
      detached: true,
    });
    this.#child = child;
    let shown: Shown = "other tables";
    createInterface({ input: child.stdout }).on("line", (line) => {
      // What a former monitor still says may end a calm, but begins none.
      shown = this.#take(line, shown, child === this.#child);
    });
    child.once("error", () => this.#restart(child));
    child.once("exit", () => this.#restart(child));
    child.unref();
    // The pipe of a child is a socket, whose type does not say that it can be unreferenced.
    (child.stdout as unknown as { unref?: () => void }).unref?.();
  }

  #restart(ended: ChildProcess): void {
    if (this.#paused || this.#child !== ended || this.#timer !== undefined) return;
    this.#child = undefined;
    this.#calm?.end();
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      this.#start();
    }, this.#delayMs);
    this.#timer.unref();
    this.#delayMs = Math.min(this.#delayMs * 2, RESTART_LAST_MS);
  }

  #take(line: string, shown: Shown, isListening: boolean): Shown {
    if (line.startsWith("# new generation")) {
      this.#delayMs = RESTART_FIRST_MS;
      if (shown === "the table") {
        this.#tell();
      } else if (shown === "a signature" && isListening && this.#calm?.holds !== true) {
        this.#calm = new Calm(this.#options.load, this.#signatures);
      }
      return "other tables";
    }
    if (line.startsWith("# ERROR")) {
      this.#tell();
      return "other tables";
    }
    if (shown === "a signature" || !OWN_TABLE.test(line)) return shown;
    const signature = this.#signatures.read(line);
    if (signature === undefined) return "the table";
    this.#calm?.hear(signature);
    return "a signature";
  }

  #tell(): void {
    this.#calm?.end();
    this.#telling ??= setTimeout(() => {
      this.#telling = undefined;
      this.#options.changed();
    }, TELL_MS);
  }
}
