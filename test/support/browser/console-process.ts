import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { eventually } from "@ringwall/testkit";
import { cleanEnvironment, MAIN } from "../cli/command.ts";
import { ROOT } from "../plane/paths.ts";

const START_MS = 60_000;

/** Runs `ringwall console` in a child process. */
export class ConsoleProcess {
  /** The printed URL, including the access token. */
  readonly url: string;
  readonly #child: ChildProcess;

  private constructor(url: string, child: ChildProcess) {
    this.url = url;
    this.#child = child;
  }

  /** Starts the console in `cwd` and waits until it listens. Port 0 selects a free port. */
  static async start(
    reach: readonly string[],
    port = 0,
    cwd = ROOT,
    main = MAIN,
  ): Promise<ConsoleProcess> {
    const args = [...reach, "--json", "console", "--port", `${port}`];
    const child = spawn(process.execPath, [main, ...args], {
      cwd,
      env: cleanEnvironment(),
      stdio: ["ignore", "pipe", "pipe"],
    });
    let url = "";
    let said = "";
    createInterface({ input: child.stdout }).on("line", (line) => {
      // The console prints a "listening" event with its URL.
      const event = JSON.parse(line) as { readonly event?: string; readonly url?: string };
      if (event.event === "listening") url = event.url ?? "";
    });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      said += text;
    });
    await eventually(
      "the console listens",
      () => {
        if (child.exitCode !== null) throw new Error(`console ended: ${said}`);
        return url;
      },
      (found) => found !== "",
      START_MS,
    );
    return new ConsoleProcess(url, child);
  }

  get port(): number {
    return Number(new URL(this.url).port);
  }

  /** Stops the console with SIGINT. */
  async stop(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const gone = new Promise((resolve) => this.#child.once("exit", resolve));
    this.#child.kill("SIGINT");
    await gone;
  }
}
