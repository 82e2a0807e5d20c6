import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import type { ProgramName } from "@ringwall/installation";
import { cleanEnvironment } from "../cli/command.ts";
import { program } from "../programs.ts";

export const PROBE: string = fileURLToPath(new URL("./probe.mjs", import.meta.url));
const STOP_DEADLINE_MS = 10_000;
const ANSWER_MS = 2000;
const PAGE_MS = 60_000;

/** Options of a `ServiceProcess`. */
export interface ServiceProcessOptions {
  readonly service: ProgramName;
  /** Another checkout, whose sources run instead of this one's bundle. */
  readonly root?: string;
  /** The file that Node runs, such as another build's bundle. It overrides `root`. */
  readonly main?: string;
  readonly name: string;
  readonly args: readonly string[];
  /** If true, every start gets a new instance name, as unnamed instances do. */
  readonly isInstance?: boolean;
  readonly logFile: string;
  /** Port of its health endpoints on 127.0.0.1. */
  readonly httpPort: number;
  /** Extra Node arguments, for example for profiling. */
  readonly nodeArgs?: readonly string[];
  /** Extra environment variables. */
  readonly environment?: Readonly<Record<string, string>>;
  /** A command that executes Node in its own place, such as `ip netns exec NAME`. */
  readonly wrapper?: readonly string[];
}

/** A process's memory use after a full garbage collection, in bytes. */
export interface Memory {
  readonly heapUsed: number;
  readonly external: number;
  readonly rss: number;
}

interface CollectedMemory {
  readonly before: NodeJS.MemoryUsage;
  readonly after: Memory;
}

/** Runs a service's main file in a child process, which is killed when this process exits. */
export class ServiceProcess {
  readonly name: string;
  readonly httpPort: number;
  readonly #options: ServiceProcessOptions;
  #child: ChildProcess | undefined;
  #lives = 0;
  #isStopped = false;

  constructor(options: ServiceProcessOptions) {
    this.#options = options;
    this.name = options.name;
    this.httpPort = options.httpPort;
  }

  /** Process id, or undefined while the service is not running. */
  get pid(): number | undefined {
    return this.#child?.pid;
  }

  /** True if the test has ended the service. A crash does not count. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Starts the service unless it is already running. */
  start(): void {
    if (this.#child !== undefined) return;
    const { service, root, args, logFile, httpPort, nodeArgs = [], isInstance } = this.#options;
    this.#lives += 1;
    this.#isStopped = false;
    const instance = isInstance === true ? ["--instance", `${this.name}-${this.#lives}`] : [];
    const log = openSync(logFile, "a");
    const main =
      this.#options.main ??
      (root === undefined ? program(service) : join(root, "services", service, "src", "main.ts"));
    const health = ["--http-port", String(httpPort), "--http-host", "127.0.0.1"];
    const node = [process.execPath, ...nodeArgs, "--expose-gc", "--import", PROBE];
    const [command = "", ...before] = [...(this.#options.wrapper ?? []), ...node];
    const child = spawn(command, [...before, main, ...args, ...instance, ...health], {
      stdio: ["ignore", log, log, "ipc"],
      // All test servers share their keys, where the journals of different stores would mix.
      env: {
        ...cleanEnvironment(),
        RINGWALL_REVOCATIONS_DIR: join(dirname(logFile), "journals"),
        ...this.#options.environment,
      },
    });
    closeSync(log);
    this.#child = child;
    const orphanGuard = () => child.kill("SIGKILL");
    process.once("exit", orphanGuard);
    child.once("exit", () => {
      process.removeListener("exit", orphanGuard);
      if (this.#child === child) this.#child = undefined;
    });
  }

  /** Kills the service with SIGKILL and waits for it to exit. */
  kill(): Promise<void> {
    return this.#end("SIGKILL");
  }

  /** Stops the service with SIGTERM, then with SIGKILL after `STOP_DEADLINE_MS`. */
  stop(): Promise<void> {
    return this.#end("SIGTERM");
  }

  /** Suspends the process with SIGSTOP. */
  freeze(): void {
    this.#child?.kill("SIGSTOP");
  }

  /** Resumes the process with SIGCONT. */
  thaw(): void {
    this.#child?.kill("SIGCONT");
  }

  /** Returns the reason why the service is not ready, or "" if it is ready. */
  async problem(): Promise<string> {
    if (this.#child === undefined) return `exited; see ${this.#options.logFile}`;
    const { status, text } = await this.#get("/readyz");
    return status === 200 ? "" : text.trim() || "does not answer";
  }

  /** Fetches a path from the service's HTTP server. Throws on an error status. */
  async page(path: string): Promise<string> {
    const { status, text } = await this.#get(path, PAGE_MS);
    if (status !== 200) throw new Error(`${this.name}${path} answers ${status}: ${text}`);
    return text;
  }

  /** Returns a metric from `/metrics`, summed over all labels, or 0 if it is absent. */
  async metric(name: string): Promise<number> {
    const { text } = await this.#get("/metrics");
    let sum = 0;
    for (const line of text.split("\n")) {
      if (line.startsWith(`${name} `) || line.startsWith(`${name}{`)) {
        sum += Number(line.slice(line.lastIndexOf(" ") + 1));
      }
    }
    return sum;
  }

  /** Forces garbage collection in the service and returns its memory use. */
  async memory(): Promise<Memory> {
    // The probe answers with exactly this shape.
    return (await this.#ask("memory")) as Memory;
  }

  /** Starts a CPU profile, or stops it and returns it as JSON. */
  async profile(what: "start" | "stop"): Promise<string> {
    return String(await this.#ask(`profile-${what}`));
  }

  /** Writes a heap snapshot. Returns the memory use before and after collecting garbage. */
  async heapSnapshot(file: string): Promise<CollectedMemory> {
    // The probe answers with exactly this shape.
    return (await this.#ask({ heapSnapshot: file })) as CollectedMemory;
  }

  #ask(what: string | object): Promise<unknown> {
    const child = this.#child;
    if (child === undefined) throw new Error(`${this.name} does not run`);
    const answer = Promise.withResolvers<unknown>();
    const ended = () => answer.reject(new Error(`${this.name} ended`));
    child.once("exit", ended);
    child.once("message", answer.resolve);
    child.send(what);
    return answer.promise.finally(() => child.removeListener("exit", ended));
  }

  async #get(path: string, timeoutMs = ANSWER_MS): Promise<{ status: number; text: string }> {
    try {
      const signal = AbortSignal.timeout(timeoutMs);
      const response = await fetch(`http://127.0.0.1:${this.httpPort}${path}`, { signal });
      return { status: response.status, text: await response.text() };
    } catch {
      return { status: 0, text: "" };
    }
  }

  async #end(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    this.#isStopped = true;
    const child = this.#child;
    if (child === undefined) return;
    const gone = new Promise<void>((resolve) => child.once("exit", () => resolve()));
    const force = setTimeout(() => child.kill("SIGKILL"), STOP_DEADLINE_MS);
    child.kill(signal);
    child.kill("SIGCONT");
    await gone;
    clearTimeout(force);
  }
}
