import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import { OperatorError } from "@ringwall/basics";

/** Options of a supervised child process. */
export interface SupervisedProcessOptions {
  readonly name: string;
  readonly command: string;
  readonly args: readonly string[];
  readonly cwd: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** File that stdout and stderr are appended to. */
  readonly logFile: string;
  /** Called with the process id on every start and restart. */
  readonly started: (name: string, pid: number, command: string) => void;
  /** Shows a one-line message to the user. */
  readonly say: (text: string) => void;
  /** Called when the process cannot be started or has exceeded the restart limit. */
  readonly giveUp: (error: OperatorError) => void;
}

const STOP_DEADLINE_MS = 8_000;
const RESTART_DELAY_MS = 500;
const RESTARTS_LIMIT = 5;
const RESTARTS_WINDOW_MS = 60_000;
const SHOWN_LOG_LINES = 8;

/**
 * A supervised child process that is restarted if it exits unexpectedly, at most 5 times a minute.
 * It runs in its own process group, so Ctrl-C does not reach it directly and shutdown stays
 * ordered.
 */
export class SupervisedProcess {
  readonly name: string;
  readonly #options: SupervisedProcessOptions;
  #process: ChildProcess | undefined;
  #stopping = false;
  readonly #restarts: number[] = [];
  // Kills the child on a forced exit, such as a second Ctrl-C.
  readonly #killOnExit = () => this.#process?.kill("SIGKILL");

  constructor(options: SupervisedProcessOptions) {
    this.name = options.name;
    this.#options = options;
    process.once("exit", this.#killOnExit);
    this.#start();
  }

  /** Process id of the most recently started process. */
  get pid(): number | undefined {
    return this.#process?.pid;
  }

  /** Stops the process with SIGTERM, then SIGKILL after 8 s. */
  async stop(): Promise<void> {
    this.#stopping = true;
    const child = this.#process;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const gone = new Promise<void>((resolve) => child.once("exit", () => resolve()));
    child.kill("SIGTERM");
    const deadline = new AbortController();
    const force = delay(STOP_DEADLINE_MS, undefined, { signal: deadline.signal }).then(
      () => child.kill("SIGKILL"),
      () => undefined,
    );
    await gone;
    deadline.abort();
    await force;
    process.removeListener("exit", this.#killOnExit);
  }

  #start(): void {
    const { command, args, cwd, environment, logFile } = this.#options;
    const log = openSync(logFile, "a");
    const child = spawn(command, [...args], {
      cwd,
      env: withoutCredentials(environment),
      stdio: ["ignore", log, log],
      detached: true,
    });
    closeSync(log);
    this.#process = child;
    const { started } = this.#options;
    if (child.pid !== undefined) started(this.name, child.pid, [command, ...args].join(" "));
    child.once("error", (error) => this.#fail(`can't be started: ${error.message}`));
    child.once("exit", (code, signal) => {
      if (!this.#stopping) void this.#restart(signal ?? `code ${code}`);
    });
  }

  async #restart(reason: string): Promise<void> {
    const now = performance.now();
    this.#restarts.push(now);
    const recent = this.#restarts.filter((at) => now - at < RESTARTS_WINDOW_MS);
    if (recent.length > RESTARTS_LIMIT) {
      this.#fail(`exited ${recent.length} times within a minute, most recently with ${reason}`);
      return;
    }
    this.#options.say(`${this.name} exited (${reason}); restarting it`);
    await delay(RESTART_DELAY_MS);
    if (!this.#stopping) this.#start();
  }

  #fail(what: string): void {
    this.#stopping = true;
    void lastLines(this.#options.logFile).then((lines) =>
      this.#options.giveUp(
        new OperatorError("refused", `${this.name} ${what}`, {
          lines,
          hint: `its log is ${this.#options.logFile}`,
        }),
      ),
    );
  }
}

/** The last lines of a log. */
export async function lastLines(file: string): Promise<string[]> {
  const text = await readFile(file, "utf8").catch(() => "");
  return text.trimEnd().split("\n").slice(-SHOWN_LOG_LINES);
}

/** A lab has its own keys: credentials that the user set for another control plane must not apply. */
function withoutCredentials(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const credential = /^RINGWALL_NATS_(?:CREDS|CA|CERT|KEY)$/;
  return Object.fromEntries(Object.entries(environment).filter(([name]) => !credential.test(name)));
}
