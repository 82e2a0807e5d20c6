import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { eventually, freePort } from "@ringwall/testkit";
import { run } from "../run-program.ts";

const START_DEADLINE_MS = 180_000;

/** A running `ringwall dev` whose workloads are all SYNCED. */
export interface RunningDev extends AsyncDisposable {
  /** The console's address, as printed. */
  readonly page: string;
  /** The commands that it suggests, as printed. */
  readonly hints: readonly string[];
}

/** A user's shell in an empty folder, with nothing of the checkout. */
export class User {
  readonly folder: string;
  readonly environment: NodeJS.ProcessEnv;

  /** `cache` becomes XDG_CACHE_HOME. `programs` are more folders for PATH. */
  constructor(folder: string, cache: string, programs: readonly string[] = []) {
    // Without this folder, npm would install into the nearest ancestor that has one.
    mkdirSync(join(folder, "node_modules"), { recursive: true });
    this.folder = folder;
    const inherited = Object.entries(process.env).filter(
      ([name]) => !/^(RINGWALL_|npm_|VITEST|NODE_(PATH|OPTIONS|ENV|COMPILE_CACHE)$)/.test(name),
    );
    const system = (process.env.PATH ?? "")
      .split(delimiter)
      .filter((each) => !each.includes("node_modules"));
    this.environment = {
      ...Object.fromEntries(inherited),
      PATH: [...programs, dirname(process.execPath), ...system].join(delimiter),
      XDG_CACHE_HOME: cache,
    };
  }

  /** Runs a shell command and returns its standard output. Throws unless it exits with 0. */
  run(line: string): string {
    return run("sh", ["-c", line], this.folder, this.environment);
  }

  /** Starts `ringwall dev` from the file `command`, and waits until it prints its hints. */
  async startDev(command: string): Promise<RunningDev> {
    const args = ["dev", "--port", `${await freePort()}`];
    const child = spawn(command, args, { cwd: this.folder, env: this.environment });
    const closed = once(child, "close");
    let printed = "";
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding("utf8").on("data", (text: string) => {
        printed += text;
      });
    }
    const stop = async () => {
      child.kill("SIGINT");
      const [code] = await closed;
      if (code !== 0) throw new Error(`ringwall dev exited with ${code}:\n${printed}`);
    };
    const hintBlock = () => /in this directory:\n([\s\S]*?)\n\n/.exec(printed)?.[1];
    const isSettled = () => child.exitCode !== null || hintBlock() !== undefined;
    await eventually("dev prints hints", isSettled, Boolean, START_DEADLINE_MS).catch(() => false);
    const block = hintBlock();
    const page = /In a browser: (\S+)/.exec(printed)?.[1];
    if (block === undefined || page === undefined) {
      await stop();
      throw new Error(`ringwall dev printed no hints or no console address:\n${printed}`);
    }
    const lines = block.split("\n").map((line) => line.trim());
    const hints = lines.filter((line) => !line.startsWith("#"));
    return { page, hints, [Symbol.asyncDispose]: stop };
  }

  /** The link that `npm install ringwall` creates in this folder. */
  get localCommand(): string {
    return join(this.folder, "node_modules", ".bin", "ringwall");
  }
}
