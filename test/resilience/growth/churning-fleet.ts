import type { Clock } from "@ringwall/actor";
import { AgentRuntime, type AgentTransport } from "@ringwall/agent";
import { MemoryBackend, MemoryStore } from "@ringwall/agent/testing";
import { createGateway } from "@ringwall/agent-gateway";
import { createFlowKeeper } from "@ringwall/flow-keeper";
import { createRegistrar } from "@ringwall/registrar";
import { createRenderer } from "@ringwall/renderer";
import { partitionOf } from "@ringwall/streams";
import { AGENT_KEY, type SimAnswer } from "@ringwall/testkit";
import { createKeeper } from "@ringwall/version-keeper";
import { answerOf, type CallRequestInit, requestBytes, WorkloadSource } from "@ringwall/wire";
import { document } from "../../support/chaos/estate.ts";
import { CountingHosts } from "../../support/counts/counting-host.ts";
import { Ring } from "../../support/ring.ts";
import { SimulatedPlane } from "../store/simulated-plane.ts";
import { FIRST_NUMBER, lastPages, type Pod, podsOf } from "./pods.ts";

const PODS = 160;
/** Hosts that have an agent of their own and no guests, as in an autoscaling group. Half are disposable. */
const MACHINES = 40;

/** Only intervals are shortened. Every age and size limit is the shipped one. */
const KEEPER = { checkpointMs: 20_000, collectMs: 30_000 };

/** Times are virtual. */
const POLL_INTERVAL_MS = 100;
const DEADLINE_MS = 120_000;

/** The version-keeper observes the fleet only while there is a sink. Nothing is sent to it. */
const SINK = document("alert-sink", "ops", {
  kind: "AlertSink",
  format: "slack",
  url: "secret:ops",
});

/** A fleet of constant size in virtual time: two instances of each service, two nodes and their pods, and machines. */
export class ChurningFleet implements AsyncDisposable {
  readonly #plane = new SimulatedPlane({ keeper: KEEPER });
  readonly bus = this.#plane.bus;
  /** The number of workloads deleted so far. */
  deleted = 0;
  readonly #ring = new Ring(PODS, 2);
  readonly #clock: Clock;
  readonly #transport: AgentTransport;
  readonly #hosts: CountingHosts;
  #pods: readonly Pod[] = [];
  #machines: readonly { readonly id: string }[] = [];
  #machineAgents: AgentRuntime | undefined;
  #revision = FIRST_NUMBER;
  /** True if an agent was called, so that its promises must run before time advances. */
  #isAgentBusy = false;

  /** The agents keep their state below `directory`. */
  constructor(directory: string) {
    const { bus } = this;
    const clock: Clock = {
      wallMs: () => bus.wallMs,
      monotonicMs: () => bus.nowMs,
      random: () => bus.random(),
      after: (delayMs, call) => bus.after(delayMs, () => this.#callAgent(call)),
      soon: (call) => void clock.after(0, call),
    };
    this.#hosts = new CountingHosts(directory, clock);
    this.#clock = clock;
    this.#transport = {
      publish: (subject, payload) => bus.publish(subject, payload),
      flush: () => undefined,
      subscribe: (subject, take) =>
        bus.subscribe(subject, ({ payload }) => this.#callAgent(() => take(payload))),
      onReconnect: () => undefined,
    };
  }

  async start(): Promise<void> {
    const { bus } = this;
    this.#plane.commit([...this.#ring.tree(), SINK]);
    const env = (instance: string) => ({
      names: bus.names,
      instance,
      environment: "prod",
      options: {},
    });
    bus.spawn("registrar-two", { create: () => createRegistrar(env("two")) });
    bus.spawn("renderer-two", { create: () => createRenderer(env("two")) });
    bus.spawn("keeper-two", { create: () => createKeeper({ ...env("two"), options: KEEPER }) });
    for (const instance of ["one", "two"]) {
      bus.spawn(`gateway-${instance}`, { create: () => createGateway(env(instance)) });
      bus.spawn(`flow-keeper-${instance}`, { create: () => createFlowKeeper(env(instance)) });
    }
    // The instances share out their slots.
    await this.run(30_000);
    for (const { id } of this.#ring.hosts()) {
      await this.#callAll("workload.admit", [{ id, node: true, keys: [AGENT_KEY] }]);
      await this.#hosts.add(id, this.#transport);
    }
  }

  /** Replaces every pod and machine. Throws unless the new ones get their policies. */
  async rollOut(): Promise<void> {
    const former = [...this.#pods, ...this.#machines].map(({ id }) => ({ id }));
    await this.#machineAgents?.stop(true);
    await this.#callAll("workload.deregister", former.slice(0, -MACHINES / 2));
    await this.#callAll("flow.store", lastPages(this.#pods, Math.floor(this.bus.wallMs / 1000)));
    this.deleted += former.length;
    this.#revision += 1;
    await this.#startPods();
    await this.#startMachines();
    await this.run(2000);
  }

  async run(forMs: number): Promise<void> {
    const untilMs = this.bus.nowMs + forMs;
    do {
      await this.#hosts.idle();
      this.#isAgentBusy = false;
    } while (!this.bus.runTo(untilMs, () => this.#isAgentBusy));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#machineAgents?.stop();
    await this.#hosts[Symbol.asyncDispose]();
  }

  async #startPods(): Promise<void> {
    const { tally } = this.#hosts;
    const delivered = tally.guests + PODS;
    this.#pods = podsOf(this.#ring, this.#revision);
    await this.#callAll("workload.report", this.#pods);
    await this.#until("the pods' policies", () => tally.guests >= delivered);
  }

  async #startMachines(): Promise<void> {
    this.#machines = Array.from({ length: MACHINES }, (_, index) => ({
      id: `batch-worker-${this.#revision}-${index}`,
      source: WorkloadSource.INVENTORY,
      keys: index < MACHINES / 2 ? [AGENT_KEY] : [],
      labels: { client: "app-0" },
      addresses: [`fd01::${this.#revision}:${index}`],
    }));
    await this.#callAll("workload.report", this.#machines);
    const disposables = this.#machines.slice(-MACHINES / 2).map(({ id }) => ({
      id,
      key: AGENT_KEY,
      exact: true,
      disposable: { token: "UTOKEN", machine: id },
    }));
    await this.#callAll("workload.enrol", disposables);
    const subjects = (workload: string) => this.bus.names.agent(AGENT_KEY, workload);
    const agents = new AgentRuntime({ agentVersion: "growth", subjects, clock: this.#clock });
    const parts = this.#machines.map(({ id }) => ({
      workload: id,
      store: new MemoryStore(),
      backend: new MemoryBackend(),
    }));
    for (const each of parts) await agents.add(each);
    agents.open([this.#transport]);
    this.#machineAgents = agents;
    await this.#until("the machines' policies", () =>
      parts.every(({ backend }) => backend.policy !== undefined),
    );
  }

  #callAgent(call: () => void): void {
    this.#isAgentBusy = true;
    call();
  }

  async #until(what: string, holds: () => boolean): Promise<void> {
    for (let waitedMs = 0; !holds(); waitedMs += POLL_INTERVAL_MS) {
      if (waitedMs > DEADLINE_MS) throw new Error(`timed out waiting for ${what}`);
      await this.run(POLL_INTERVAL_MS);
    }
  }

  /** Sends each request to its workload's partition. Throws if one fails. */
  async #callAll<
    Name extends `workload.${"admit" | "enrol" | "report" | "deregister"}` | "flow.store",
  >(
    name: Name,
    requests: readonly (CallRequestInit<Name> & { readonly id: string })[],
  ): Promise<void> {
    const { bus } = this;
    const place = name === "flow.store" || name === "workload.enrol" ? "internal" : "api";
    const answers: SimAnswer[] = requests.map((each) =>
      bus.request(bus.names[place](name, partitionOf(each.id)), requestBytes(name, each)),
    );
    await this.#until(name, () => answers.every((each) => each.payload ?? each.failed));
    for (const { payload, failed } of answers) {
      const problem = payload === undefined ? failed : answerOf(name, payload).error?.message;
      if (problem !== undefined) throw new Error(`${name} failed: ${problem}`);
    }
  }
}
