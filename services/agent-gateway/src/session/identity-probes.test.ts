import { create, fromBinary } from "@bufbuild/protobuf";
import type { Effect } from "@ringwall/actor";
import { createAgentActor, type SynchronousHost } from "@ringwall/agent/testing";
import { AGENT_KEY, SimBus } from "@ringwall/testkit";
import {
  AgentState,
  InventoryReportSchema,
  ListStatusResponseSchema,
  ReportWorkloadRequestSchema,
} from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { createGateway } from "../gateway.ts";
import { advance, commit, epoch, inputsAt, registered, stored } from "../testing/records.ts";
import { A } from "../testing/scenes.ts";

const [ORIGINAL, CLONE] = ["10.0.0.1", "10.0.0.2"];

const HOST: SynchronousHost = {
  boot: () => ({ record: undefined, outcome: { kind: "applied" }, faults: [] }),
  apply: () => ({ kind: "applied" }),
  drift: () => 0,
};

/** Two gateways and any number of agents of one workload, in virtual time. */
class Fleet {
  readonly bus: SimBus;
  /** The addresses that gateways sent to the registrar, without repeats in a row. */
  readonly reported: string[] = [];
  /** Addresses of the agents that have no network. */
  readonly unreachable = new Set<string>();
  #spawned = 0;
  #gateways: string[] = [];
  readonly #agents = new Map<string, string>();

  /** Starts with the original in session. */
  constructor(seed: number) {
    this.bus = new SimBus({ seed });
    const appends = [
      commit("rw", 1),
      registered("rw", "web-1"),
      ...stored("rw", A),
      epoch("rw", 1n, { inputs: inputsAt(1) }),
      advance("rw", "web-1", undefined, { version: 1, policy: A }),
    ].map((entry): Effect => ({ kind: "append", tag: "written", ...entry }));
    this.bus.spawn("writer", {
      create: () => ({ step: ({ kind }) => (kind === "start" ? appends : []) }),
    });
    this.bus.subscribe("rw.>", ({ subject, payload }) => {
      if (!subject.includes("workload.report")) return;
      const address = fromBinary(ReportWorkloadRequestSchema, payload).addresses.join();
      if (this.reported.at(-1) !== address) this.reported.push(address);
    });
    this.replaceGateways();
    this.start(ORIGINAL);
    this.bus.run(10_000);
  }

  replaceGateways(): void {
    for (const name of this.#gateways) this.bus.remove(name);
    this.#gateways = [`gw${this.#spawned++}`, `gw${this.#spawned++}`];
    const { names } = this.bus;
    for (const instance of this.#gateways) {
      const env = { names, instance, environment: "prod", options: {} };
      this.bus.spawn(instance, { create: () => createGateway(env) });
    }
  }

  start(address: string): void {
    const subjects = this.bus.names.agent(AGENT_KEY, "web-1");
    const agent = createAgentActor(
      { workload: "web-1", subjects, agentVersion: "test", facts: {} },
      HOST,
      create(InventoryReportSchema, { addresses: [address] }),
    );
    const name = `agent${this.#spawned++}`;
    this.#agents.set(address, name);
    this.bus.spawn(name, {
      create: () => ({
        step: (message, moment) => {
          if (!this.unreachable.has(address)) return agent.step(message, moment);
          if (message.kind === "delivery") return [];
          return agent.step(message, moment).filter(({ kind }) => kind !== "publish");
        },
      }),
    });
  }

  /** Ends an agent without a farewell. */
  kill(address: string): void {
    this.unreachable.add(address);
    this.bus.remove(this.#agents.get(address) ?? "");
    this.unreachable.delete(address);
  }

  status() {
    const answer = this.bus.request(this.bus.names.api("status.list"), new Uint8Array());
    this.bus.run(1000);
    const payload = answer.payload ?? new Uint8Array();
    return fromBinary(ListStatusResponseSchema, payload).workloads[0];
  }
}

function withClone(seed: number): Fleet {
  const fleet = new Fleet(seed);
  fleet.start(CLONE);
  fleet.bus.run(15_000);
  return fleet;
}

const COPIED = {
  state: AgentState.DEGRADED,
  detail: `copied: refusing a second agent at ${CLONE}`,
};

describe.each([1, 2, 3])("two agents with one identity, seed %i", (seed) => {
  it("keeps the original's addresses and reports the clone until it is gone", () => {
    const fleet = withClone(seed);
    fleet.bus.run(60_000);
    expect(fleet.status()).toMatchObject(COPIED);
    fleet.kill(CLONE);
    fleet.bus.run(45_000);
    expect(fleet.status()).toMatchObject({ state: AgentState.SYNCED, detail: "" });
    expect(fleet.reported).toEqual([ORIGINAL]);
  });

  it("keeps the original's addresses across restarts of the original and of all gateways", () => {
    const fleet = withClone(seed);
    fleet.kill(ORIGINAL);
    fleet.bus.run(15_000);
    fleet.start(ORIGINAL);
    fleet.bus.run(15_000);
    fleet.replaceGateways();
    fleet.bus.run(70_000);
    expect(fleet.reported).toEqual([ORIGINAL]);
    expect(fleet.status()).toMatchObject(COPIED);
  });

  it("lets the clone replace a stopped original, and the original take its place back", () => {
    const fleet = withClone(seed);
    fleet.kill(ORIGINAL);
    fleet.bus.run(45_000);
    expect(fleet.reported).toEqual([ORIGINAL, CLONE]);
    fleet.start(ORIGINAL);
    fleet.bus.run(30_000);
    expect(fleet.reported).toEqual([ORIGINAL, CLONE, ORIGINAL]);
    expect(fleet.status()).toMatchObject(COPIED);
  });

  it("returns the identity to an original that was unreachable when the clone started", () => {
    const fleet = new Fleet(seed);
    fleet.unreachable.add(ORIGINAL);
    fleet.start(CLONE);
    fleet.bus.run(10_000);
    fleet.unreachable.clear();
    fleet.bus.run(70_000);
    expect(fleet.reported).toEqual([ORIGINAL, CLONE, ORIGINAL]);
    expect(fleet.status()).toMatchObject(COPIED);
  });

  it("admits a host that crashed and came back at another address within two seconds", () => {
    const fleet = new Fleet(seed);
    fleet.kill(ORIGINAL);
    fleet.start("10.0.0.9");
    fleet.bus.run(2000);
    expect(fleet.reported).toEqual([ORIGINAL, "10.0.0.9"]);
    fleet.bus.run(10_000);
    expect(fleet.status()).toMatchObject({ state: AgentState.SYNCED, detail: "" });
  });
});
