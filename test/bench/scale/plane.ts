import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { SERVICE_NAMES, type ServiceName } from "@ringwall/keys";
import { freePort, type NatsServer } from "@ringwall/testkit";
import { ServiceProcess } from "../../support/chaos/service-process.ts";

const POLL_INTERVAL_MS = 250;
const PROGRESS_INTERVAL_MS = 15_000;
const DEADLINE_MS = 600_000;

/** The Node settings of docs/sizing.md. */
const SEMI_SPACE_MB: Partial<Record<ServiceName, number>> = { renderer: 4, "flow-keeper": 16 };
const DEFAULT_SEMI_SPACE_MB = 8;
const LARGE_PAGES = "GLIBC_TUNABLES=glibc.malloc.hugetlb=1";

/** One process of each service, with a registrar that follows a Kubernetes cluster. */
export class Plane implements AsyncDisposable {
  readonly services: readonly ServiceProcess[];

  private constructor(services: readonly ServiceProcess[]) {
    this.services = services;
  }

  /** Prepares the services without starting them. Their logs go to `directory`. */
  static async create(nats: NatsServer, kubeconfig: object, directory: string): Promise<Plane> {
    const file = join(directory, "kubeconfig.json");
    await writeFile(file, JSON.stringify(kubeconfig));
    const services: ServiceProcess[] = [];
    for (const service of SERVICE_NAMES) {
      const adapter = service === "registrar" ? ["--kubernetes", "on"] : [];
      services.push(
        new ServiceProcess({
          service,
          name: service,
          isInstance: true,
          httpPort: await freePort(),
          logFile: join(directory, `${service}.log`),
          args: [
            "--nats-url",
            nats.url,
            "--keys",
            nats.keysOf(service),
            "--env",
            "prod",
            ...adapter,
          ],
          nodeArgs: [`--max-semi-space-size=${SEMI_SPACE_MB[service] ?? DEFAULT_SEMI_SPACE_MB}`],
          wrapper: ["env", `KUBECONFIG=${file}`, ...(service === "renderer" ? [LARGE_PAGES] : [])],
        }),
      );
    }
    return new Plane(services);
  }

  start(): void {
    for (const service of this.services) service.start();
  }

  async stop(): Promise<void> {
    await Promise.all(this.services.map((service) => service.stop()));
  }

  /** Waits until every service is ready. */
  async ready(): Promise<void> {
    for (const service of this.services) {
      await until(`${service.name} is not ready`, () => {
        if (service.pid === undefined) throw new Error(`${service.name} has exited`);
        return service.problem();
      });
    }
  }

  /** Returns a metric, summed over all services. */
  async metric(name: string): Promise<number> {
    const values = await Promise.all(this.services.map((service) => service.metric(name)));
    return values.reduce((sum, value) => sum + value, 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.services.map((service) => service.kill()));
  }
}

/** Polls until `findProblem` returns "". Throws with the last problem after the deadline. */
export async function until(
  failure: string,
  findProblem: () => Promise<string>,
  intervalMs = POLL_INTERVAL_MS,
): Promise<void> {
  const endMs = performance.now() + DEADLINE_MS;
  let reportedMs = performance.now();
  for (let problem = await findProblem(); problem !== ""; problem = await findProblem()) {
    if (performance.now() > endMs) throw new Error(`${failure}: ${problem}`);
    if (performance.now() - reportedMs > PROGRESS_INTERVAL_MS) {
      reportedMs = performance.now();
      process.stderr.write(`still waiting; ${failure}: ${problem}\n`);
    }
    await delay(intervalMs);
  }
}

/** Rejects with `failure` if `promise` has not settled by the deadline. */
export function withDeadline<Result>(failure: string, promise: Promise<Result>): Promise<Result> {
  const late = Promise.withResolvers<Result>();
  const timer = setTimeout(() => late.reject(new Error(failure)), DEADLINE_MS).unref();
  return Promise.race([promise, late.promise]).finally(() => clearTimeout(timer));
}
