import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { withoutWait } from "@ringwall/cli/testing";
import { eventually } from "@ringwall/testkit";
import { leakedSecrets } from "../plane/leaked-secrets.ts";
import { ROOT } from "../plane/paths.ts";
import { type CommandOutcome, cleanEnvironment, MAIN, NODE, runCommand } from "./command.ts";

/** One line that `ringwall dev --json` writes. */
interface DevEvent {
  readonly event: string;
  readonly text?: string;
  readonly name?: string;
  readonly pid?: number;
  readonly synced?: boolean;
  readonly workloads?: readonly DevWorkload[];
}

/** A workload as `ringwall dev --json` shows it. */
export interface DevWorkload {
  readonly id: string;
  readonly mode: string;
  readonly version: number;
  readonly acked: number;
  readonly state: string;
  readonly detail: string;
}

/** If true, each service runs in its own process, as in large installations. */
export const SEPARATE = process.env.RINGWALL_E2E_SEPARATE === "1";
const START_DEADLINE_MS = 90_000;
const RESTART_DEADLINE_MS = 90_000;

/** Runs `ringwall dev` in a child process and tracks the processes that it starts. */
export class DevProcess {
  /** CLI arguments that connect to this control plane. */
  readonly reach: readonly string[];
  /** Directory of the nats-server's keys. */
  readonly serverKeys: string;
  /** Current id of each process that `dev` has started, by name. */
  readonly pids = new Map<string, number>();
  /** Progress messages, in order. */
  readonly steps: string[] = [];
  readonly #child: ChildProcess;
  readonly #ended: Promise<number>;
  readonly #stateDir: string;
  #stderr = "";
  #last: DevEvent | undefined;

  constructor(stateDir: string, port: number, isSeparate = SEPARATE, hasSampleTraffic = false) {
    this.#stateDir = stateDir;
    this.serverKeys = join(stateDir, "keys", "nats");
    this.reach = ["--context", join(stateDir, "keys", "admin")];
    const args = [
      "dev",
      "--json",
      "--port",
      String(port),
      "--state-dir",
      stateDir,
      ...(isSeparate ? ["--separate"] : []),
      ...(hasSampleTraffic ? [] : ["--no-sample-traffic"]),
    ];
    const child = spawn(NODE, [MAIN, ...args], {
      cwd: ROOT,
      env: cleanEnvironment(),
      stdio: ["ignore", "pipe", "pipe"],
    });
    this.#child = child;
    this.#ended = new Promise((resolve) => child.once("close", (code) => resolve(code ?? -1)));
    createInterface({ input: child.stdout }).on("line", (line) => this.#take(JSON.parse(line)));
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      this.#stderr += text;
    });
    const orphanGuard = () => this.#killAll();
    process.once("exit", orphanGuard);
    child.once("close", () => process.removeListener("exit", orphanGuard));
  }

  /** The workloads in the latest state event. */
  get workloads(): readonly DevWorkload[] {
    return this.#last?.workloads ?? [];
  }

  /** Waits until the workloads satisfy `holds`. */
  async shows(what: string, holds: (workloads: readonly DevWorkload[]) => boolean): Promise<void> {
    await eventually(
      what,
      () => {
        if (this.#child.exitCode !== null) throw new Error(`dev ended: ${this.#stderr}`);
        return this.workloads;
      },
      (workloads) => workloads.length > 0 && holds(workloads),
      START_DEADLINE_MS,
    ).catch((error: unknown) => {
      const states = this.workloads.map((each) => `${each.id} ${each.state} ${each.detail}`);
      throw new Error(`${String(error)}\n${states.join("\n")}\n${this.steps.join("\n")}`);
    });
  }

  /** Waits until every workload is SYNCED. */
  async synced(): Promise<void> {
    await this.shows("all SYNCED", (all) => all.every(({ state }) => state === "SYNCED"));
  }

  /** Runs the CLI against this control plane. A change waits only with `--wait`. */
  async run(...args: readonly string[]): Promise<CommandOutcome> {
    return runCommand([...this.reach, ...(await withoutWait(args))]);
  }

  /** Runs the CLI with `--json` and returns the parsed output. Throws unless it exits with 0. */
  async read<Result>(...args: readonly string[]): Promise<Result> {
    const { code, stdout, stderr } = await this.run("--json", ...args);
    if (code !== 0) throw new Error(`ringwall ${args.join(" ")}: ${code}\n${stdout}${stderr}`);
    const document: Result = JSON.parse(stdout);
    return document;
  }

  /** Kills a service with SIGKILL and waits until `dev` has restarted it. */
  async crash(name: string): Promise<void> {
    const pid = this.pids.get(name);
    if (pid === undefined) throw new Error(`${name} does not run`);
    process.kill(pid, "SIGKILL");
    await eventually(
      `${name} runs again`,
      () => this.pids.get(name) !== pid,
      Boolean,
      RESTART_DEADLINE_MS,
    );
  }

  /**
   * Stops `dev` with SIGINT and returns its exit code. Throws if a secret has leaked into a log, a
   * world-readable file or a command line.
   */
  async stop(): Promise<number> {
    const leaked = await leakedSecrets(this.#stateDir, [...this.pids.values()]);
    this.#child.kill("SIGINT");
    const code = await this.#ended;
    if (leaked.length > 0) throw new Error(`secrets can be read in ${leaked.join(", ")}`);
    return code;
  }

  #take(event: DevEvent): void {
    if (event.event === "process" && event.name !== undefined && event.pid !== undefined) {
      this.pids.set(event.name, event.pid);
    } else if (event.event === "state") {
      this.#last = event;
    } else if (event.text !== undefined) {
      this.steps.push(event.text);
    }
  }

  #killAll(): void {
    this.#child.kill("SIGKILL");
    for (const pid of this.pids.values()) {
      try {
        process.kill(pid, "SIGKILL");
      } catch {
        // The process has already exited.
      }
    }
  }
}
