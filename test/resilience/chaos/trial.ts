import { api } from "@ringwall/bus";
import type { ServiceName } from "@ringwall/keys";
import { eventually, type NatsServer } from "@ringwall/testkit";
import { AgentState } from "@ringwall/wire";
import type { AgentProcess } from "../../support/chaos/agent-process.ts";
import type { Estate } from "../../support/chaos/estate.ts";
import type { FaultyProxy } from "../../support/chaos/faulty-proxy.ts";
import type { Fleet } from "../../support/chaos/fleet.ts";
import type { NatsCluster } from "../../support/chaos/nats-cluster.ts";
import type { SmallDisk } from "../../support/chaos/small-disk.ts";
import type { VersionLog } from "../../support/chaos/version-log.ts";
import type { Witness } from "../../support/chaos/witness.ts";
import type { Writer } from "../../support/chaos/writer.ts";
import type { ControlPlane } from "../../support/plane/control-plane.ts";
import { ATTEMPT_MS } from "../../support/plane/operator.ts";
import type { ServiceProcess } from "../../support/plane/service-process.ts";

const HEAD_DEADLINE_MS = 120_000;

const WRITER_SLOTS: Partial<Record<ServiceName, string>> = {
  renderer: "renderer.writer",
  "version-keeper": "keeper.writer",
};

/** How large a run is: `ci` ends within a few minutes on two cores. */
export type Size = "ci" | "full";

/** The components of a scenario's fixture. */
export interface TrialDeps {
  readonly size: Size;
  /** The server, or the first of a cluster. */
  readonly server: NatsServer;
  /** The server's HTTP monitoring port, if enabled. */
  readonly monitorPort?: number;
  readonly cluster?: NatsCluster;
  /** The proxy between the server and the services or agents, if any. */
  readonly proxy?: FaultyProxy;
  readonly disk?: SmallDisk;
  readonly plane: ControlPlane;
  readonly estate: Estate;
  readonly witness: Witness;
  readonly writer: Writer;
  readonly log: VersionLog;
  readonly fleet: Fleet;
  /** The remaining agents, which run in a separate process and store their policies on disk. */
  readonly agents: AgentProcess;
}

/** Gives a scenario its fixture, and helpers that generate load and wait for convergence. */
export class Trial {
  readonly deps: TrialDeps;

  constructor(deps: TrialDeps) {
    this.deps = deps;
  }

  /** Selects the value for this run's size. */
  ms(size: { readonly ci: number; readonly full: number }): number {
    return size[this.deps.size];
  }

  /** Returns an instance that does the service's work. A fault of one that stands by would test no failover. */
  async activeInstance(service: ServiceName): Promise<ServiceProcess> {
    const { plane } = this.deps;
    const slot = WRITER_SLOTS[service];
    if (slot === undefined) {
      const work = service === "agent-gateway" ? "ringwall_agents" : "ringwall_slots_owned";
      const shares = await Promise.all(plane.instances(service).map((each) => each.metric(work)));
      return plane.process(service, shares.indexOf(Math.max(...shares)) + 1);
    }
    const findWriter = async () => {
      const answers = await api(plane.bus).callAll("service.status", {});
      const writer = answers.find(({ slots }) => slots.includes(slot));
      return plane.instances(service).filter(({ name }) => writer?.instance.startsWith(`${name}-`));
    };
    const [writer] = await eventually(
      `a ${service} writes`,
      findWriter,
      ({ length }) => length > 0,
    );
    return writer as ServiceProcess;
  }

  /** Sleeps for `ms`. Use it to let a fault last, not to wait for a result. */
  async pass(ms: number): Promise<void> {
    await new Promise((resolve) => setTimeout(resolve, ms));
  }

  /** Starts continuous changes and waits `ms`. The changes continue afterwards. */
  async load(ms: number): Promise<void> {
    this.deps.writer.start();
    await this.pass(ms);
  }

  /**
   * Stops the load, makes one more commit and one more registration, and waits until every agent
   * has the resulting policy. Returns the milliseconds since `sinceMs`.
   */
  async settle(sinceMs: number): Promise<number> {
    const { writer } = this.deps;
    await writer.stop();
    await writer.change(2);
    await this.atHead();
    return performance.now() - sinceMs;
  }

  /**
   * Waits until every agent's policy reflects all acknowledged changes. Does not throw on timeout.
   */
  async atHead(): Promise<void> {
    const expected = this.deps.estate.expected();
    await eventually(
      "every agent is at head",
      () => this.behind(expected),
      (behind) => behind.length === 0,
      HEAD_DEADLINE_MS,
    ).catch(() => undefined);
  }

  /** Agents whose policy is not the expected one. */
  async behind(expected = this.deps.estate.expected()): Promise<readonly string[]> {
    const { witness, agents } = this.deps;
    const onDisk = new Set(agents.workloads);
    const behind: string[] = [];
    for (const [workload, digest] of expected) {
      const record = onDisk.has(workload)
        ? await agents.current(workload)
        : witness.current(workload);
      if (record?.digest !== digest) behind.push(workload);
      // One stale agent is enough to keep waiting, so skip reading the rest from disk.
      if (behind.length > 0 && onDisk.has(workload)) break;
    }
    return behind;
  }

  /** Waits until the gateways report one of the `wanted` states for every agent. */
  async states(wanted: readonly AgentState[], deadlineMs = 60_000): Promise<void> {
    const { plane, estate } = this.deps;
    const agents = new Set(estate.agents);
    await eventually(
      `every agent is ${wanted.map(stateName).join(" or ")}`,
      async () => {
        const statuses = await plane.operator.statuses(ATTEMPT_MS).catch(() => []);
        const mine = statuses.filter(({ workload }) => agents.has(workload));
        const other = mine.filter(({ state }) => !wanted.includes(state));
        return [
          ...other.map(
            ({ workload, state, detail }) => `${workload} ${stateName(state)} ${detail}`,
          ),
          ...(mine.length === agents.size ? [] : [`${agents.size - mine.length} not listed`]),
        ];
      },
      (other) => other.length === 0,
      deadlineMs,
    );
  }

  /** Returns the number of subscriptions on the NATS server. */
  async subscriptions(): Promise<number> {
    const response = await fetch(`http://127.0.0.1:${this.deps.monitorPort}/subsz`);
    // The `/subsz` response of nats-server has this field.
    const { num_subscriptions } = (await response.json()) as { num_subscriptions: number };
    return num_subscriptions;
  }

  /** Throws if any in-process agent installs a policy within `ms`. */
  async nothingInstalled(ms: number): Promise<void> {
    const { witness } = this.deps;
    const before = witness.taken.length;
    await this.pass(ms);
    if (witness.taken.length !== before) {
      throw new Error(`${witness.taken.length - before} policies were installed while held`);
    }
  }
}

function stateName(state: AgentState): string {
  return Object.entries(AgentState).find(([, value]) => value === state)?.[0] ?? String(state);
}
