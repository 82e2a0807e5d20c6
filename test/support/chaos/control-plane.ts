import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Bus, connectBus } from "@ringwall/bus";
import { SERVICE_NAMES, type ServiceName } from "@ringwall/keys";
import { accessTo, eventually, freePort, testKeys } from "@ringwall/testkit";
import { Operator } from "./operator.ts";
import { ServiceProcess } from "./service-process.ts";

export type { ServiceName } from "@ringwall/keys";

/** The services that deliver policy to hosts. */
export const SERVICES = SERVICE_NAMES.filter((name) => name !== "flow-keeper");

/** Options of `ReplicatedControlPlane.start`. */
export interface PlaneOptions {
  /** NATS URL for the test's own operator connection. */
  readonly url: string;
  /** NATS URL for the services. Default: `url`. */
  readonly servicesUrl?: string;
  /** Instances of each service. */
  readonly instances: number;
  readonly replicas?: number;
  /** Extra command-line arguments, by service. */
  readonly args?: Readonly<Partial<Record<ServiceName, readonly string[]>>>;
  /** Extra Node arguments, by service. */
  readonly nodeArgs?: Readonly<Partial<Record<ServiceName, readonly string[]>>>;
}

const READY_DEADLINE_MS = 90_000;

/** The four services as processes, with an operator's connection. */
export class ReplicatedControlPlane {
  readonly bus: Bus;
  readonly operator: Operator;
  readonly logDirectory: string;
  readonly #services = new Map<string, ServiceProcess>();

  private constructor(bus: Bus, logDirectory: string) {
    this.bus = bus;
    this.operator = new Operator(bus);
    this.logDirectory = logDirectory;
  }

  /** Starts the services against a running NATS server. Does not wait for them to be ready. */
  static async start(options: PlaneOptions): Promise<ReplicatedControlPlane> {
    const { url, servicesUrl = url, instances, replicas = 1, args = {}, nodeArgs = {} } = options;
    const bus = await connectBus({ ...(await accessTo(url)), name: "chaos-operator" });
    const plane = new ReplicatedControlPlane(bus, await mkdtemp(join(tmpdir(), "ringwall-chaos-")));
    const keys = await testKeys();
    for (const service of SERVICES) {
      for (let index = 1; index <= instances; index += 1) {
        const name = `${service}-${index}`;
        const own = ["--nats-url", servicesUrl, "--keys", join(keys, service), "--env", "prod"];
        const process = new ServiceProcess({
          service,
          name,
          isInstance: true,
          httpPort: await freePort(),
          logFile: join(plane.logDirectory, `${name}.log`),
          args: [...own, "--replicas", String(replicas), ...(args[service] ?? [])],
          nodeArgs: nodeArgs[service] ?? [],
        });
        plane.#services.set(name, process);
        process.start();
      }
    }
    return plane;
  }

  /** A process by name, for example `renderer-1`. */
  process(name: string): ServiceProcess {
    const process = this.#services.get(name);
    if (process === undefined) throw new Error(`there is no ${name}`);
    return process;
  }

  /** All instances of a service. */
  instances(service: ServiceName): readonly ServiceProcess[] {
    return [...this.#services.values()].filter(({ name }) => name.startsWith(`${service}-`));
  }

  /** Every process. */
  get all(): readonly ServiceProcess[] {
    return [...this.#services.values()];
  }

  /** Starts every process that is not running. */
  startAll(): void {
    for (const process of this.#services.values()) process.start();
  }

  /** Waits until every running process has finished the startup steps that need no commit. */
  async answers(): Promise<void> {
    await eventually(
      "every service answers",
      () => this.problems(),
      (problems) => problems.every((problem) => !/does not answer|starting|topology/.test(problem)),
      READY_DEADLINE_MS,
    );
  }

  /** Waits until every running process is ready. */
  async ready(): Promise<void> {
    await eventually(
      "every service is ready",
      () => this.problems(),
      (problems) => problems.length === 0,
      READY_DEADLINE_MS,
    );
  }

  /** Returns the name of each running process that is not ready, with the reason. */
  async problems(): Promise<readonly string[]> {
    const running = [...this.#services.values()].filter(({ pid }) => pid !== undefined);
    const problems = await Promise.all(
      running.map(async (process) => {
        const problem = await process.problem();
        return problem === "" ? [] : [`${process.name}: ${problem}`];
      }),
    );
    return problems.flat();
  }

  /** Kills all processes. Keeps their logs if `keepLogs` is true. */
  async stop(keepLogs = false): Promise<void> {
    await Promise.all([...this.#services.values()].map((process) => process.kill()));
    await this.bus.close();
    if (!keepLogs) await rm(this.logDirectory, { recursive: true, force: true });
  }
}
