import type { ChildProcess } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { type Bus, connectBus } from "@ringwall/bus";
import { EXIT_CODES } from "@ringwall/cli";
import { withoutWait } from "@ringwall/cli/testing";
import { SERVICE_NAMES, type ServiceName } from "@ringwall/keys";
import { eventually, freePort, type NatsServer, startNats } from "@ringwall/testkit";
import { AgentStateSchema } from "@ringwall/wire";
import {
  type CommandOutcome,
  cleanEnvironment,
  IS_INSTALLED,
  runCommand,
  runReleasedCommand,
} from "../cli/command.ts";
import { runAsTyped } from "../cli/run-as-admin.ts";
import { holdsSecret, leakedSecrets } from "./leaked-secrets.ts";
import { Operator } from "./operator.ts";
import { refusedServices } from "./refused-services.ts";
import { ServiceProcess, type ServiceProcessOptions } from "./service-process.ts";

/** The services that deliver policy to hosts. */
export const DELIVERY_SERVICES: readonly ServiceName[] = SERVICE_NAMES.filter(
  (name) => name !== "flow-keeper",
);

/** A process of the control plane: one service, all services as in `ringwall serve`, or the agents. */
export type ProcessName = ServiceName | "control-plane" | "agent";

/** Extra settings of one process. */
export type ProcessSettings = Partial<
  Pick<ServiceProcessOptions, "main" | "args" | "nodeArgs" | "environment">
>;

/** Options of `ControlPlane.start`. */
export interface PlaneOptions {
  /** Workloads to run agents for, with one address each and the file backend. Default: no agents. */
  readonly workloads?: readonly string[];
  /** If true, those agents count as real hosts that fail to enforce. Default: an example's, as in `dev`. */
  readonly hasRealHosts?: boolean;
  /** Environment variables for every process, including the CLI. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Runs all services, or only the listed ones, as separate processes. Default: one process. */
  readonly separate?: true | readonly ServiceName[];
  /** Instances of each separate service. Default: 1. */
  readonly instances?: number;
  /** Another release's sources, which the first services and the CLI run, until `add` starts this release. */
  readonly root?: string;
  readonly settings?: Readonly<Partial<Record<ProcessName, ProcessSettings>>>;
  /** A server that the caller stops. Default: a new one, which stops with the control plane. */
  readonly nats?: NatsServer;
  /** The URL of a whole NATS cluster. Default: that of `nats`. */
  readonly url?: string;
  /** The URL for the services only, such as a proxy's. Default: `url`. */
  readonly servicesUrl?: string;
}

const READY_MS = 180_000;
/** The commands that tests use for their setup, and that do no harm if they run twice. */
const IDEMPOTENT = /^(apply|get|mode|status|token create|workload admit) /;

/** A real nats-server, the bundled services and optional agents, with the CLI and an API client. */
export class ControlPlane implements AsyncDisposable {
  readonly nats: NatsServer;
  /** A connection with full permissions. */
  readonly bus: Bus;
  readonly operator: Operator;
  /** Holds the logs and the agents' state. Tests may add their own files. */
  readonly directory: string;
  readonly #options: PlaneOptions;
  readonly #url: string;
  readonly #processes = new Map<ProcessName, readonly ServiceProcess[]>();
  /** Problems noticed during a test. `close` throws them. */
  readonly #faults: string[] = [];
  /** The release of the service that was added last, unless it is this checkout. */
  #root: string | undefined;

  private constructor(nats: NatsServer, bus: Bus, directory: string, options: PlaneOptions) {
    this.nats = nats;
    this.bus = bus;
    this.operator = new Operator(bus);
    this.directory = directory;
    this.#options = options;
    this.#url = options.url ?? nats.url;
  }

  /** Starts everything and waits until the services answer. Nothing is committed yet. */
  static async start(options: PlaneOptions = {}): Promise<ControlPlane> {
    const nats = options.nats ?? (await startNats({ jetstream: "sync_interval: always" }));
    const bus = await connectBus({ ...nats.access, url: options.url ?? nats.url, name: "test" });
    const directory = await mkdtemp(join(tmpdir(), "ringwall-plane-"));
    const plane = new ControlPlane(nats, bus, directory, options);
    const { separate, instances = 1, workloads = [] } = options;
    const services = separate === true ? SERVICE_NAMES : (separate ?? ["control-plane" as const]);
    try {
      for (const name of services)
        for (let n = 0; n < instances; n += 1) await plane.add(name, [], options.root);
      if (workloads.length > 0) await plane.#addAgents(workloads);
      await plane.answering();
      return plane;
    } catch (error) {
      await plane.close();
      throw error;
    }
  }

  /** Starts one more process, without waiting for it. `root` is a release to run instead of this checkout. */
  async add(
    service: ProcessName,
    args: readonly string[] = [],
    root?: string,
  ): Promise<ServiceProcess> {
    const { environment, servicesUrl = this.#url, settings = {} } = this.#options;
    const own = settings[service] ?? {};
    const others = this.#processes.get(service) ?? [];
    const name = `${service}-${others.length + 1}`;
    const keys = service === "agent" ? "everything" : service === "control-plane" ? "" : service;
    const process = new ServiceProcess({
      ...own,
      ...(root !== undefined && { root }),
      service,
      name,
      isInstance: true,
      httpPort: await freePort(),
      logFile: join(this.directory, `${name}.log`),
      args: ["--keys", this.nats.keysOf(keys), ...args, ...(own.args ?? [])],
      environment: { RINGWALL_NATS_URL: servicesUrl, ...environment, ...own.environment },
    });
    this.#processes.set(service, [...others, process]);
    if (service !== "agent") this.#root = root;
    process.start();
    return process;
  }

  /** True if a change never comes into force on the plane's own enforced agents. */
  get hasRealHosts(): boolean {
    return this.#options.hasRealHosts === true;
  }

  /** The options that admit a workload to the namespace `shop`. The oldest releases lack `--services`. */
  get inShop(): readonly string[] {
    return [...(this.#root === undefined ? ["--services", "any"] : []), "--namespace", "shop"];
  }

  /** Every process, running or not. */
  get all(): readonly ServiceProcess[] {
    return [...this.#processes.values()].flat();
  }

  /** Returns all instances of a service. */
  instances(name: ProcessName): readonly ServiceProcess[] {
    const instances = this.#processes.get(name);
    if (instances === undefined)
      throw new Error(`${name} has no process of its own: see "separate"`);
    return instances;
  }

  /** Returns one instance of a service, counted from 1. */
  process(name: ProcessName, instance = 1): ServiceProcess {
    const process = this.instances(name)[instance - 1];
    if (process === undefined) throw new Error(`${name} has no instance ${instance}`);
    return process;
  }

  /** Starts every process that is not running, and waits until the services answer. */
  async startAll(): Promise<void> {
    for (const process of this.all) process.start();
    await this.answering();
  }

  /** Stops processes gracefully (default: all), which flushes their pending telemetry. */
  async stop(names?: readonly ProcessName[]): Promise<void> {
    const processes = names?.flatMap((name) => this.instances(name)) ?? this.all;
    await Promise.all(processes.map((process) => process.stop()));
  }

  /** Waits until the services are connected and answer requests. They may be held. */
  async answering(): Promise<void> {
    const findProblem = async (): Promise<string> => {
      for (const service of this.#services) {
        const problem = await service.problem();
        if (/does not answer|exited|starting|topology/.test(problem))
          return `${service.name}: ${problem}`;
        const page = await service.page("/metrics").catch(String);
        const states = page.match(/^ringwall_bus_connected\b.*$/gm) ?? [page];
        if (!states.every((line) => line.endsWith(" 1"))) return `${service.name} is not connected`;
      }
      return this.operator.ping().then(() => "", String);
    };
    await eventually("the services' answers", findProblem, (found) => found === "", READY_MS);
  }

  /** Waits until every service that the test has not stopped is ready. */
  async ready(deadlineMs = READY_MS): Promise<void> {
    const isNone = (problems: readonly string[]) => problems.length === 0;
    await eventually("every service is ready", () => this.problems(), isNone, deadlineMs);
  }

  /** Names each service that is neither stopped nor ready, with the reason. */
  async problems(): Promise<readonly string[]> {
    const problems = this.#services.map(async (service) => {
      const problem = await service.problem();
      return problem === "" ? [] : [`${service.name}: ${problem}`];
    });
    return (await Promise.all(problems)).flat();
  }

  /** Waits until there are `count` workloads and all are SYNCED. */
  async synced(count: number): Promise<void> {
    await eventually(
      `SYNCED of ${count} workloads`,
      async () => {
        const statuses = await this.operator.statuses().catch(() => []);
        return statuses.map(
          ({ workload, state }) => `${workload} ${AgentStateSchema.value[state]?.localName}`,
        );
      },
      (found) => found.length === count && found.every((each) => each.endsWith(" SYNCED")),
      READY_MS,
    );
  }

  /** Like `asTyped`, but a change waits only if `args` has `--wait`, because a test's agents may not run. */
  async ringwall(args: readonly string[], stdin = ""): Promise<CommandOutcome> {
    return this.asTyped(this.#root === undefined ? await withoutWait(args) : args, stdin);
  }

  /**
   * Runs `ringwall` against this control plane, in this process, which takes a thirtieth of the CPU
   * time. Only an installed command, another release's, or one that needs the option `environment`, gets a process.
   */
  async asTyped(args: readonly string[], stdin = ""): Promise<CommandOutcome> {
    if (this.#root !== undefined) return runReleasedCommand(this.#root, args, stdin, this.#reach);
    if (IS_INSTALLED || this.#options.environment !== undefined)
      return this.#checked(args, await runCommand(args, stdin, this.#reach));
    const { code, stdout, stderr } = await runAsTyped({ nats: this.nats, url: this.#url }, args, {
      stdin: Readable.from([stdin]),
      environment: cleanEnvironment(),
    });
    return this.#checked(args, { code, stdout, stderr });
  }

  /** Runs the bundled `ringwall` as a process, waiting as `ringwall` does. See `runCommand` for the arguments. */
  async spawn(
    args: readonly string[],
    stdin: string | null = "",
    started?: (child: ChildProcess) => void,
  ): Promise<CommandOutcome> {
    return this.#checked(
      args,
      await runCommand(await withoutWait(args), stdin, this.#reach, started),
    );
  }

  /** Returns the stdout of `succeed`. */
  async must(args: readonly string[], stdin = ""): Promise<string> {
    return (await this.succeed(args, stdin)).stdout;
  }

  /**
   * Runs `ringwall`, and throws unless it exits with 0. A busy machine can miss the CLI's timeout, so
   * it repeats an idempotent command that got no answer. It overrides the guard against lock-outs, which
   * most deny rules meet; `ringwall` and `asTyped` do not.
   */
  async succeed(args: readonly string[], stdin = ""): Promise<CommandOutcome> {
    const { code, stdout, stderr } = await eventually(
      `an answer to ringwall ${args.join(" ")}`,
      () => this.ringwall(args, stdin),
      ({ code }) => code !== EXIT_CODES.transport || !IDEMPOTENT.test(`${args.join(" ")} `),
      READY_MS,
    );
    if (code === 0) return { code, stdout, stderr };
    if (code === EXIT_CODES.refused && stderr.includes("could lock you out"))
      return this.succeed([...args, "--override", "the test needs no SSH"], stdin);
    throw new Error(`ringwall ${args.join(" ")} ended with ${code}:\n${stdout}${stderr}`);
  }

  #checked([command]: readonly string[], outcome: CommandOutcome): CommandOutcome {
    if (holdsSecret(outcome.stderr)) this.#faults.push(`ringwall ${command} printed a secret`);
    return outcome;
  }

  /**
   * Ends everything. Throws if a secret has leaked or NATS denied a service an operation, so every
   * test also checks both.
   */
  async close(keepLogs = false): Promise<void> {
    const pids = this.all.flatMap(({ pid }) => pid ?? []);
    const leaked = await leakedSecrets(this.directory, pids);
    const refused = await refusedServices(this.nats, SERVICE_NAMES);
    await Promise.all(this.all.map((process) => process.kill()));
    await this.bus.close();
    if (this.#options.nats === undefined) await this.nats.stop();
    if (!keepLogs) await rm(this.directory, { recursive: true, force: true });
    const secrets = leaked.map((place) => `a secret can be read in ${place}`);
    const faults = [...this.#faults, ...secrets, ...refused];
    if (faults.length > 0) throw new Error(faults.join("\n"));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** The environment of a CLI's process. */
  get #reach(): NodeJS.ProcessEnv {
    return {
      RINGWALL_NATS_URL: this.#url,
      RINGWALL_CONTEXT: this.nats.keysOf("admin"),
      ...this.#options.environment,
    };
  }

  get #services(): readonly ServiceProcess[] {
    const agents = this.#processes.get("agent") ?? [];
    return this.all.filter((process) => !agents.includes(process) && !process.isStopped);
  }

  async #addAgents(workloads: readonly string[]): Promise<void> {
    const estate = join(this.directory, "estate.json");
    const entries = workloads.map((workload, index) => ({
      workload,
      addresses: [`10.30.${index >> 8}.${(index & 255) + 1}`],
      example: !this.hasRealHosts,
    }));
    await writeFile(estate, JSON.stringify(entries));
    const stateDir = join(this.directory, "agents");
    await this.add("agent", ["--estate", estate, "--state-dir", stateDir, "--backend", "file"]);
  }
}
