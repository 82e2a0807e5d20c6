import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { eventually } from "@ringwall/testkit";
import { ROOT } from "../../support/plane/paths.ts";

/** Long enough for a first build of the image. */
const OUTPUT_TIMEOUT_MS = 900_000;
const EXIT_TIMEOUT_MS = 180_000;

/** A shell command that runs in the repository's root, as if typed into a terminal. */
export class Terminal {
  stdout = "";
  /** Standard output and standard error, interleaved. */
  output = "";
  readonly #command: string;
  readonly #child: ChildProcess;
  #hasExited = false;

  constructor(command: string, env: NodeJS.ProcessEnv) {
    this.#command = command;
    const child = spawn("bash", ["-ec", command], {
      cwd: ROOT,
      env,
      stdio: ["ignore", "pipe", "pipe"],
      detached: true,
    });
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      this.stdout += text;
      this.output += text;
    });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      this.output += text;
    });
    child.once("close", () => {
      this.#hasExited = true;
    });
    this.#child = child;
  }

  /** Waits for output that matches, and returns the match. Throws if the command exits first. */
  async waitFor(pattern: RegExp): Promise<string> {
    const isOver = () => this.#hasExited || pattern.test(this.output);
    await eventually(`${pattern} from ${this.#command}`, isOver, Boolean, OUTPUT_TIMEOUT_MS);
    const [match] = pattern.exec(this.output) ?? [];
    if (match === undefined) throw this.#failure();
    return match;
  }

  /** Waits for the command and returns its standard output. Throws if it fails. */
  async result(): Promise<string> {
    await this.#exit();
    if (this.#child.exitCode !== 0) throw this.#failure();
    return this.stdout;
  }

  /** Presses Ctrl-C and waits for the command to exit. */
  async interrupt(): Promise<void> {
    this.#signal("SIGINT");
    await this.#exit();
  }

  /** Kills the command. The containers that it has started keep running. */
  async kill(): Promise<void> {
    this.#signal("SIGKILL");
    await this.#exit();
  }

  async #exit(): Promise<void> {
    try {
      const signal = AbortSignal.timeout(EXIT_TIMEOUT_MS);
      if (!this.#hasExited) await once(this.#child, "close", { signal });
    } catch (cause) {
      throw new Error(`${this.#command} did not exit:\n${this.output.slice(-3000)}`, { cause });
    } finally {
      this.#signal("SIGKILL");
    }
  }

  #signal(signal: NodeJS.Signals): void {
    const { pid } = this.#child;
    if (pid !== undefined && !this.#hasExited) process.kill(-pid, signal);
  }

  #failure(): Error {
    return new Error(
      `${this.#command} exited with ${this.#child.exitCode}:\n${this.output.slice(-3000)}`,
    );
  }
}
