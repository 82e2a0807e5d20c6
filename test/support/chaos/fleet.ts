import { AgentRuntime, natsTransport } from "@ringwall/agent";
import { MemoryBackend } from "@ringwall/agent/testing";
import { type Bus, connectBus } from "@ringwall/bus";
import { names } from "@ringwall/streams";
import { AGENT_KEY, accessTo } from "@ringwall/testkit";
import type { Witness } from "./witness.ts";

/** Options of `Fleet.start`. */
export interface FleetOptions {
  readonly url: string;
  readonly connections: number;
  readonly workloads: readonly string[];
  readonly witness: Witness;
  /** Distinguishes agents that share a workload id. */
  readonly place?: string;
}

/** Runs agents in this process, with real sessions and in-memory policies that `Witness` checks. */
export class Fleet {
  readonly host: AgentRuntime;
  readonly #buses: readonly Bus[];

  readonly #options: FleetOptions;

  private constructor(options: FleetOptions, host: AgentRuntime, buses: readonly Bus[]) {
    this.#options = options;
    this.host = host;
    this.#buses = buses;
  }

  /** Starts the agents, which connect immediately. */
  static async start(options: FleetOptions): Promise<Fleet> {
    const { url, connections, workloads, place = "" } = options;
    const subjects = names();
    const host = new AgentRuntime({
      agentVersion: "chaos",
      subjects: (workload) => subjects.agent(AGENT_KEY, workload),
    });
    const access = await accessTo(url, "agents");
    const buses = await Promise.all(
      Array.from({ length: connections }, (_, index) =>
        connectBus({ ...access, name: `chaos-agents-${place}${index}` }),
      ),
    );
    const fleet = new Fleet(options, host, buses);
    await Promise.all(workloads.map((workload) => fleet.add(workload)));
    host.open(buses.map(({ nc }) => natsTransport(nc)));
    return fleet;
  }

  /** Starts an agent. An agent that ran before keeps its stored policy. */
  async add(workload: string): Promise<void> {
    const { witness, place = "" } = this.#options;
    const store = witness.store(workload, place);
    await this.host.add({ workload, store, backend: new MemoryBackend() });
  }

  /** Number of agents that have a session. */
  get open(): number {
    return this.host.statuses().filter(({ phase }) => phase === "open").length;
  }

  /** Ends all sessions. */
  async stop(): Promise<void> {
    await this.host.stop();
    await Promise.all(this.#buses.map((bus) => bus.close()));
  }
}
