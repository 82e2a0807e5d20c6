import { join, resolve } from "node:path";
import { SERVICE_NAMES, type ServiceName } from "@ringwall/keys";
import { eventually, freePort } from "@ringwall/testkit";
import { ServiceProcess } from "../plane/service-process.ts";

/**
 * Runs one instance of each service from another checkout, using the bus and keys of a `ringwall
 * dev`.
 */
export class OtherRelease {
  readonly #root: string;
  readonly #stateDir: string;
  readonly #natsPort: number;
  #services: Promise<readonly ServiceProcess[]> | undefined;

  /** The checkout has to be set up: `node scripts/bootstrap.mjs setup`. */
  constructor(root: string, stateDir: string, natsPort: number) {
    this.#root = resolve(root);
    this.#stateDir = stateDir;
    this.#natsPort = natsPort;
  }

  /** Starts the services. Further calls do nothing. */
  start(): void {
    this.#services ??= Promise.all(SERVICE_NAMES.map((service) => this.#start(service)));
  }

  /** Waits until every service is ready. */
  async serves(deadlineMs: number): Promise<void> {
    const problems = async () => {
      const services = await this.#services;
      if (services === undefined) return ["not started"];
      const said = services.map(async (each) => `${each.name}: ${await each.problem()}`);
      return (await Promise.all(said)).filter((line) => !line.endsWith(": "));
    };
    await eventually(`${this.#root} serves`, problems, ({ length }) => length === 0, deadlineMs);
  }

  /** Stops the services gracefully. */
  async stop(): Promise<void> {
    await Promise.all((await this.#services)?.map((service) => service.stop()) ?? []);
  }

  async #start(service: ServiceName): Promise<ServiceProcess> {
    const name = `other-${service}`;
    const url = `nats://127.0.0.1:${this.#natsPort}`;
    const process = new ServiceProcess({
      service,
      name,
      root: this.#root,
      httpPort: await freePort(),
      args: ["--nats-url", url, "--keys", join(this.#stateDir, "keys", service), "--env", "prod"],
      logFile: join(this.#stateDir, `${name}.log`),
    });
    process.start();
    return process;
  }
}
