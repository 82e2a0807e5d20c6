import { packetCidr } from "@ringwall/addresses";
import type { Configuration, WorkloadSpec } from "@ringwall/policy";
import { modeChange } from "@ringwall/policy";
import { configurations, workloadLists } from "@ringwall/policy/testing";
import { Protocol } from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { explainConnection } from "../explain/explain-connection.ts";
import { RecordedConnections, type RecordedOutcome } from "./recorded-connections.ts";

const CALLED = ["w1", "w2", "w3", "w4", "w5", "w6"];
const PORTS = [0, 22, 80, 443];
const PROTOCOLS = [Protocol.TCP, Protocol.UDP, Protocol.ICMP];

/** The expected outcome, from `explainConnection` before and after the change. */
const explained = (
  sides: readonly [Configuration, Configuration],
  workloads: readonly WorkloadSpec[],
  from: string,
  to: string,
  port: number,
  protocol: Protocol,
): RecordedOutcome => {
  const open = new Set(modeChange(...sides, workloads).weakened);
  const later = workloads.map((each) => (open.has(each.id) ? { ...each, enforced: false } : each));
  const was = explainConnection(sides[0], workloads, from, to, port, protocol).allowed;
  const is = explainConnection(sides[1], later, from, to, port, protocol).allowed;
  return was && !is ? "closed" : "same";
};

const everyCall = (workloads: readonly WorkloadSpec[]) =>
  CALLED.filter((to) => workloads.some(({ id }) => id === to)).flatMap((to) =>
    PORTS.flatMap((port) => PROTOCOLS.map((protocol) => ({ to, port, protocol }))),
  );

const NOTHING: Configuration = {
  rulesets: [],
  services: [],
  addressGroups: [],
  routes: [],
  inventory: [],
};
const workload = (id: string, app: string, address: string): WorkloadSpec => ({
  id,
  labels: { app },
  addresses: [address],
  rows: [],
  outbounds: [],
  presence: "live",
  enforced: id === "db",
});
const letIn = (peer: object): Configuration => ({
  ...NOTHING,
  rulesets: [
    {
      name: "db",
      scope: { app: ["db"] },
      rules: [{ peers: [peer], entries: [{ protocol: "tcp", ports: ["5432"] }] }],
    },
  ],
});

describe("recorded connections", () => {
  it("are evaluated like explainConnection while the caller still has its address", async () => {
    await fc.assert(
      fc.property(configurations, configurations, workloadLists, (before, after, workloads) => {
        const holders = workloads.flatMap((each) =>
          each.presence === "expired" ? [] : each.addresses.map((address) => ({ each, address })),
        );
        const callers = holders.map(({ each, address }) => ({
          source: packetCidr(address),
          holders: [each],
          mayBeNonWorkload: false,
        }));
        const recorded = new RecordedConnections(before, after, workloads, callers);
        for (const [at, { address }] of holders.entries()) {
          for (const { to, port, protocol } of everyCall(workloads)) {
            const outcome = recorded.outcome(to, at, protocol, port);
            const sides = [before, after] as const;
            expect(outcome).toBe(explained(sides, workloads, address, to, port, protocol));
          }
        }
      }),
      { numRuns: 50 },
    );
  });

  it("from a removed workload are evaluated as for a new one with the same labels", async () => {
    await fc.assert(
      fc.property(configurations, configurations, workloadLists, (before, after, workloads) => {
        const [gone, ...rest] = workloads;
        if (gone === undefined) return;
        const [address, source] = ["10.0.0.9", "10.0.0.9/32"];
        const caller = { source, holders: [gone], mayBeNonWorkload: false };
        const recorded = new RecordedConnections(before, after, rest, [caller]);
        const there = [...rest, { ...gone, addresses: [address], presence: "live" as const }];
        for (const { to, port, protocol } of everyCall(rest)) {
          const outcome = recorded.outcome(to, 0, protocol, port);
          const sides = [before, after] as const;
          expect(outcome).toBe(explained(sides, there, address, to, port, protocol));
        }
      }),
      { numRuns: 50 },
    );
  });

  it("are attributed to the address's holder at the time, not its current holder", () => {
    const workloads = [workload("db", "db", "10.0.0.1"), workload("batch", "batch", "10.0.0.2")];
    const web = { id: "web", labels: { app: "web" } };
    const callers = [{ source: "10.0.0.2/32", holders: [web], mayBeNonWorkload: false }];
    const [forWeb, forBatch] = ["web", "batch"].map((app) => letIn({ workloads: { app: [app] } }));
    if (forWeb === undefined || forBatch === undefined) throw new Error("two configurations");
    const outcome = (before: Configuration, after: Configuration) =>
      new RecordedConnections(before, after, workloads, callers).outcome(
        "db",
        0,
        Protocol.TCP,
        5432,
      );
    expect(outcome(forWeb, forBatch)).toBe("closed");
    expect(outcome(forBatch, forWeb)).toBe("same");
  });

  it("follow a workload to its current address", () => {
    const workloads = [workload("db", "db", "10.0.0.1"), workload("web", "web", "10.9.0.2")];
    const callers = [{ source: "10.0.0.2/32", holders: [workloads[1]].flatMap((w) => w ?? []) }];
    const recorded = new RecordedConnections(
      letIn({ cidr: "10.0.0.0/8" }),
      letIn({ cidr: "10.0.0.0/24" }),
      workloads,
      callers.map((each) => ({ ...each, mayBeNonWorkload: false })),
    );
    expect(recorded.outcome("db", 0, Protocol.TCP, 5432)).toBe("closed");
  });

  it("from an aggregated source prefix are unclear if only part of it stays allowed", () => {
    const workloads = [workload("db", "db", "10.0.0.1")];
    const caller = { source: "192.0.2.0/24", holders: [], mayBeNonWorkload: true };
    const outcome = (cidr: string) =>
      new RecordedConnections(letIn({ cidr: "0.0.0.0/0" }), letIn({ cidr }), workloads, [
        caller,
      ]).outcome("db", 0, Protocol.TCP, 5432);
    expect(outcome("192.0.0.0/16")).toBe("same");
    expect(outcome("192.0.2.0/25")).toBe("unclear");
    expect(outcome("198.0.0.0/8")).toBe("closed");
  });

  it("with a protocol that no rule can allow are closed when enforcement begins", () => {
    const db = { ...workload("db", "db", "10.0.0.1"), enforced: false };
    const caller = { source: "192.0.2.1/32", holders: [], mayBeNonWorkload: true };
    const enforced = { ...NOTHING, inventory: [{ name: "db", workload: "db", mode: "enforced" }] };
    const recorded = new RecordedConnections(NOTHING, enforced as Configuration, [db], [caller]);
    expect(recorded.outcome("db", 0, undefined, 0)).toBe("closed");
  });
});
