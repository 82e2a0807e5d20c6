import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { eventually } from "@ringwall/testkit";
import { cleanEnvironment, MAIN, NODE } from "../../support/cli/command.ts";
import type { DevProcess } from "../../support/cli/dev-process.ts";
import { ROOT } from "../../support/plane/paths.ts";

const START_DEADLINE_MS = 90_000;

/** One line of `ringwall watch --json`. */
export interface WatchLine {
  readonly event: "version" | "ack";
  readonly workload: string;
  readonly from?: number;
  readonly to?: number;
  readonly changes?: readonly string[];
  readonly ack?: string;
}

/** Runs `ringwall watch --json` in a child process and collects its events. */
export class WatchProcess implements AsyncDisposable {
  readonly #lines: WatchLine[] = [];
  readonly #child: ChildProcess;

  private constructor(child: ChildProcess) {
    this.#child = child;
  }

  /** Starts the command and waits until it is watching. */
  static async start(dev: DevProcess): Promise<WatchProcess> {
    const child = spawn(NODE, [MAIN, ...dev.reach, "--json", "watch"], {
      cwd: ROOT,
      env: cleanEnvironment(),
      stdio: ["ignore", "pipe", "pipe"],
    });
    const watch = new WatchProcess(child);
    createInterface({ input: child.stdout }).on("line", (line) => {
      watch.#lines.push(JSON.parse(line));
    });
    let stderr = "";
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      stderr += text;
    });
    await eventually(
      "watch follows",
      () => stderr.includes("watching"),
      Boolean,
      START_DEADLINE_MS,
    );
    return watch;
  }

  /** Returns a workload's version events. */
  steps(workload: string): WatchLine[] {
    return this.#lines.filter((line) => line.workload === workload && line.event === "version");
  }

  /** Acknowledgements of one workload's agent. */
  acks(workload: string): WatchLine[] {
    return this.#lines.filter((line) => line.workload === workload && line.ack === "APPLIED");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const ended = new Promise((resolve) => this.#child.once("close", resolve));
    this.#child.kill("SIGINT");
    await ended;
  }
}
