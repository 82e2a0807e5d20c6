import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { inNetns } from "@ringwall/devenv";
import { cleanEnvironment } from "../cli/command.ts";

/** Where and how a `Daemon` runs. */
export interface DaemonOptions {
  readonly netns: string;
  readonly command: readonly string[];
  readonly directory: string;
  readonly logFile: string;
  readonly environment?: NodeJS.ProcessEnv;
  /** Starts the program again this long after it exits by itself, like systemd's `RestartSec`. */
  readonly restartMs?: number;
}

/** A long-running program in a lab's network namespace. It ends with the lab at the latest. */
export class Daemon {
  readonly #options: DaemonOptions;
  #child: ChildProcess | undefined;
  #restart: NodeJS.Timeout | undefined;

  constructor(options: DaemonOptions) {
    this.#options = options;
  }

  /** The output of all its runs. */
  get log(): string {
    return readFileSync(this.#options.logFile, "utf8");
  }

  get isRunning(): boolean {
    return this.#child !== undefined;
  }

  /** Starts the program unless it is running. */
  start(): void {
    if (this.#child !== undefined) return;
    const { netns, command, directory, logFile, environment, restartMs } = this.#options;
    const [binary = "", ...args] = inNetns(netns, command);
    const log = openSync(logFile, "a");
    const env = { ...cleanEnvironment(), ...environment };
    this.#child = spawn(binary, args, { cwd: directory, env, stdio: ["ignore", log, log] });
    closeSync(log);
    this.#child.once("exit", () => {
      this.#child = undefined;
      if (restartMs !== undefined) this.#restart = setTimeout(() => this.start(), restartMs);
    });
  }

  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  /** Kills the program with SIGKILL, and waits for it to exit. */
  async kill(): Promise<void> {
    const exited = this.#child && once(this.#child, "exit");
    this.signal("SIGKILL");
    await exited;
    clearTimeout(this.#restart);
  }
}
