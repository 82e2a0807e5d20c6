import { type ChildProcess, spawn } from "node:child_process";
import { createWriteStream } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { SERVICE_NAMES, type ServiceName } from "@ringwall/keys";
import { eventually, freePort, type NatsServer, startNats } from "@ringwall/testkit";
import { holdsSecret, leakedSecrets } from "./leaked-secrets.ts";
import { type CommandOutcome, MAIN, ROOT } from "./paths.ts";
import { refusedServices } from "./refused-services.ts";

export { SERVICE_NAMES as SERVICES } from "@ringwall/keys";

/** A process of the control plane: a service, or the agents. */
export type ProcessName = ServiceName | "agent";

/** Options of `CliControlPlane.start`. */
export interface PlaneOptions {
  /** Workloads to run agents for, with one address each. If empty, no agent process starts. */
  readonly workloads: readonly string[];
  /** Environment variables for every process, including the CLI. */
  readonly environment?: Readonly<Record<string, string>>;
}

const READY_MS = 90_000;
const STOP_MS = 10_000;

/** A real nats-server, the services and one process of agents, each its own process. */
export class CliControlPlane implements AsyncDisposable {
  readonly nats: NatsServer;
  readonly directory: string;
  readonly #options: PlaneOptions;
  readonly #processes = new Map<ProcessName, ChildProcess>();
  readonly #ports = new Map<ProcessName, number>();
  /** Problems noticed during a test. They are thrown on disposal. */
  readonly #faults: string[] = [];

  private constructor(nats: NatsServer, directory: string, options: PlaneOptions) {
    this.nats = nats;
    this.directory = directory;
    this.#options = options;
  }

  /** Starts everything and waits until the services are up; nothing is committed yet. */
  static async start(options: PlaneOptions): Promise<CliControlPlane> {
    const nats = await startNats({ jetstream: "sync_interval: always" });
    const directory = await mkdtemp(join(tmpdir(), "ringwall-plane-"));
    const plane = new CliControlPlane(nats, directory, options);
    try {
      await plane.startAll();
      return plane;
    } catch (error) {
      await plane[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Starts every process that is not running and waits until the services respond. */
  async startAll(): Promise<void> {
    for (const name of SERVICE_NAMES) await this.#start(name, []);
    if (this.#options.workloads.length > 0) await this.#startAgents();
    await this.answering();
  }

  async #startAgents(): Promise<void> {
    const estate = join(this.directory, "estate.json");
    const entries = this.#options.workloads.map((workload, index) => ({
      workload,
      addresses: [`10.30.${index >> 8}.${(index & 255) + 1}`],
    }));
    await writeFile(estate, JSON.stringify(entries));
    await this.#start("agent", [
      "--estate",
      estate,
      "--state-dir",
      join(this.directory, "agents"),
      "--backend",
      "file",
    ]);
  }

  /** Waits until every service is connected to NATS and `ringwall status` succeeds. */
  async answering(): Promise<void> {
    const problem = async () => {
      for (const name of SERVICE_NAMES) {
        const exit = this.#processes.get(name)?.exitCode ?? undefined;
        if (exit !== undefined) return `${name} ended with ${exit}`;
        const text = await this.page(name, "/metrics").catch(String);
        if (!/^ringwall_bus_connected(\{\})? 1$/m.test(text))
          return `${name}: ${text.slice(0, 200)}`;
      }
      const { code, stderr } = await this.ringwall(["status"]);
      return code === 0 ? "" : `status ended with ${code}: ${stderr}`;
    };
    const isReady = (found: string) => found === "";
    await eventually("the services' answers", problem, isReady, READY_MS);
  }

  /** Stops processes gracefully (default: all), which flushes their pending telemetry. */
  async stop(names: readonly ProcessName[] = [...this.#processes.keys()]): Promise<void> {
    await Promise.all(
      names.map(async (name) => {
        const child = this.#processes.get(name);
        this.#processes.delete(name);
        if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
        const gone = new Promise((resolve) => child.once("exit", resolve));
        child.kill("SIGTERM");
        const timer = setTimeout(() => child.kill("SIGKILL"), STOP_MS);
        await gone;
        clearTimeout(timer);
      }),
    );
  }

  /** Returns the id of a running process. */
  pid(name: ProcessName): number {
    const pid = this.#processes.get(name)?.pid;
    if (pid === undefined) throw new Error(`${name} does not run`);
    return pid;
  }

  /** Fetches a path from a process's HTTP server. Throws on an error status. */
  async page(name: ProcessName, path: string): Promise<string> {
    const response = await fetch(`http://127.0.0.1:${this.#ports.get(name)}${path}`);
    const text = await response.text();
    if (!response.ok) throw new Error(`${name}${path} answers ${response.status}: ${text}`);
    return text;
  }

  /**
   * Runs `ringwall` against this control plane. `started` receives the child process. If `stdin` is
   * null, standard input stays open.
   */
  ringwall(
    args: readonly string[],
    stdin: string | null = "",
    started: (child: ChildProcess) => void = () => {},
  ): Promise<CommandOutcome> {
    const child = spawn(process.execPath, [MAIN, ...args], { cwd: ROOT, env: this.#variables() });
    started(child);
    let stdout = "";
    let stderr = "";
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      stdout += text;
    });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      stderr += text;
    });
    child.stdin.on("error", () => undefined);
    if (stdin !== null) child.stdin.end(stdin);
    return new Promise((resolve, reject) => {
      child.once("error", reject);
      child.once("close", (code) => {
        if (holdsSecret(stderr)) this.#faults.push(`ringwall ${args[0]} complains with a secret`);
        resolve({ code: code ?? -1, stdout, stderr });
      });
    });
  }

  /** Runs `ringwall` and returns its stdout. Throws unless it exits with 0. */
  async must(args: readonly string[], stdin = ""): Promise<string> {
    const outcome = await this.ringwall(args, stdin);
    if (outcome.code !== 0) {
      const said = `${outcome.stdout}${outcome.stderr}`;
      throw new Error(`ringwall ${args.join(" ")} ended with ${outcome.code}:\n${said}`);
    }
    return outcome.stdout;
  }

  /** Suspends a process with SIGSTOP, or resumes it if `isFrozen` is false. */
  freeze(name: ProcessName, isFrozen = true): void {
    this.#processes.get(name)?.kill(isFrozen ? "SIGSTOP" : "SIGCONT");
  }

  /** Waits until there are `count` workloads and all are SYNCED. */
  async synced(count: number): Promise<void> {
    const states = async () => {
      const { code, stdout } = await this.ringwall(["get", "workloads", "--json"]);
      // The command's documented JSON form.
      const document = JSON.parse(stdout) as { workloads?: { id: string; state: string }[] };
      return code === 0 ? (document.workloads ?? []) : [];
    };
    const all = (found: readonly { state: string }[]) =>
      found.length === count && found.every(({ state }) => state === "SYNCED");
    await eventually("SYNCED of every workload", states, all, READY_MS);
  }

  /**
   * Stops everything. Throws if a secret has leaked or NATS denied a service an operation, so every
   * test also checks both.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    const pids = [...this.#processes.values()].flatMap(({ pid }) => pid ?? []);
    const leaked = await leakedSecrets(this.directory, pids);
    const refused = await refusedServices(this.nats, SERVICE_NAMES);
    await this.stop();
    await this.nats.stop();
    await rm(this.directory, { recursive: true, force: true });
    const secrets = leaked.map((place) => `a secret can be read in ${place}`);
    const faults = [...this.#faults, ...secrets, ...refused];
    if (faults.length > 0) throw new Error(faults.join("\n"));
  }

  async #start(name: ProcessName, args: readonly string[]): Promise<void> {
    if (this.#processes.has(name)) return;
    const port = await freePort();
    const main = join(ROOT, "services", name, "src", "main.ts");
    const keys = this.nats.keysOf(name === "agent" ? "everything" : name);
    const own = ["--keys", keys, "--http-port", String(port)];
    const child = spawn(process.execPath, [main, ...own, ...args], {
      cwd: ROOT,
      env: this.#variables(),
      stdio: ["ignore", "pipe", "pipe"],
    });
    const log = createWriteStream(join(this.directory, `${name}.log`), { flags: "a" });
    child.stdout.pipe(log, { end: false });
    child.stderr.pipe(log, { end: false });
    this.#processes.set(name, child);
    this.#ports.set(name, port);
  }

  #variables(): NodeJS.ProcessEnv {
    const kept = Object.entries(process.env).filter(
      ([name]) => !name.startsWith("RINGWALL_") && !name.startsWith("OTEL_"),
    );
    return {
      ...Object.fromEntries(kept),
      RINGWALL_NATS_URL: this.nats.url,
      RINGWALL_CONTEXT: this.nats.keysOf("admin"),
      RINGWALL_HTTP_HOST: "127.0.0.1",
      ...this.#options.environment,
    };
  }
}
