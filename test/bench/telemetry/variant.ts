import { api, type Bus, connectBus } from "@ringwall/bus";
import { eventually, type NatsServer, startNats } from "@ringwall/testkit";
import { ControlPlane, DELIVERY_SERVICES } from "../../support/plane/control-plane.ts";
import { cpuMs } from "../../support/process-figures.ts";
import { group, reported, tree } from "../fanout/estate.ts";
import { Fleet } from "../fanout/fleet.ts";

const CONNECTIONS = 25;
const DEADLINE_MS = 120_000;

/** What one round cost. */
export interface Round {
  /** Processor time of the four services. */
  readonly cpuMs: number;
  /** From the commit to the last acknowledgement. */
  readonly wallMs: number;
}

/** A control plane with its agents under one setting of telemetry. */
export class Variant implements AsyncDisposable {
  readonly name: string;
  readonly #agents: number;
  readonly #nats: NatsServer;
  readonly #plane: ControlPlane;
  readonly #bus: Bus;
  readonly #fleet = new Fleet();
  #round = 0;

  private constructor(
    name: string,
    agents: number,
    nats: NatsServer,
    plane: ControlPlane,
    bus: Bus,
  ) {
    this.name = name;
    this.#agents = agents;
    this.#nats = nats;
    this.#plane = plane;
    this.#bus = bus;
  }

  /**
   * Starts the services with these environment variables and waits until every agent has its
   * policy.
   */
  static async start(
    name: string,
    agents: number,
    variables: Readonly<Record<string, string>>,
  ): Promise<Variant> {
    const nats = await startNats();
    const plane = await ControlPlane.start({
      nats,
      separate: DELIVERY_SERVICES,
      environment: variables,
    });
    const bus = await connectBus({ ...nats.access, name: "bench" });
    const variant = new Variant(name, agents, nats, plane, bus);
    await plane.operator.commit(tree(), "the tree");
    await plane.operator.reportAll(reported(agents));
    await plane.ready();
    const order = { url: nats.url, agents, connections: CONNECTIONS };
    await variant.#fleet.order({ kind: "start", ...order });
    await variant.#fleet.order({ kind: "open" });
    await variant.#converged();
    return variant;
  }

  /** Measures one commit that affects every agent. */
  async change(): Promise<Round> {
    this.#round += 1;
    const { times } = await this.#fleet.expect({ kind: "expect-acks", count: this.#agents });
    const before = this.#cpuMs();
    const begun = performance.now();
    await this.#plane.operator.commit([group("everywhere", this.#round)], `${this.#round}`);
    await times;
    const wallMs = performance.now() - begun;
    await this.#converged();
    return { cpuMs: this.#cpuMs() - before, wallMs };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#fleet.stop();
    await this.#bus.close();
    await this.#plane.close();
    await this.#nats.stop();
  }

  #cpuMs(): number {
    return DELIVERY_SERVICES.reduce((sum, service) => {
      const { pid } = this.#plane.process(service);
      return sum + (pid === undefined ? 0 : cpuMs(pid));
    }, 0);
  }

  async #converged(): Promise<void> {
    const head = (await this.#plane.operator.head())?.inputs?.configSequence ?? 0n;
    await eventually(
      "everybody has acknowledged the head",
      () =>
        api(this.#bus)
          .call("status.convergence", {
            configSequence: head,
          })
          .catch(() => undefined),
      (answer) => answer?.converged === true && answer.agents === this.#agents,
      DEADLINE_MS,
    );
  }
}
