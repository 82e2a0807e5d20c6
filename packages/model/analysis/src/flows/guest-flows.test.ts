import { create } from "@bufbuild/protobuf";
import type { Configuration, WorkloadSpec } from "@ringwall/policy";
import { type FlowRecord, FlowRecordSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { checkFlowsSync } from "./check-flows.ts";
import { flowGapReason } from "./evidence.ts";
import { FlowTable } from "./flow-table.ts";
import { missingGuestEvidence } from "./guest-evidence.ts";
import { DAY_S } from "./stored-day.ts";
import { suggestRules } from "./suggest-rules.ts";
import { dayRecord, type TestFlow } from "./testing/records.ts";

const DAY = 20_000;
const hour = (count: number) => DAY * DAY_S + count * 3600;
const SPAN = { sinceS: hour(4), untilS: hour(20) };
const OPEN: Configuration = {
  rulesets: [],
  services: [],
  addressGroups: [],
  routes: [],
  inventory: [],
};

/** A pod's id is its app, its revision and a suffix. */
function labelsOf(id: string): Record<string, string> {
  const [app = "", revision = ""] = id.split("-");
  return { "kubernetes.io/namespace": "shop", app, "pod-template-hash": revision };
}

interface Run {
  readonly from: number;
  /** Absent if the run lasts to the end of the span. */
  readonly to?: number;
  readonly isFromStart?: boolean;
  readonly isLastPageLost?: boolean;
  readonly calls?: readonly TestFlow[];
}

function run(id: string, { from, to, isFromStart = true, isLastPageLost, calls = [] }: Run) {
  const page = {
    fromUnixS: BigInt(hour(from)),
    untilUnixS: BigInt(hour(to ?? 20)),
    run: {
      sinceUnixS: BigInt(hour(from)),
      fromStart: isFromStart,
      endUnixS: to === undefined || isLastPageLost ? 0n : BigInt(hour(to)),
    },
  };
  return create(FlowRecordSchema, { ...dayRecord(id, DAY, calls, page), labels: labelsOf(id) });
}

const callAt = (at: number): TestFlow[] => [
  { from: "10.0.0.9", more: { lastUnixS: BigInt(hour(at)) } },
];

function tableOf(records: readonly FlowRecord[]): FlowTable {
  const table = new FlowTable();
  for (const record of records) table.put(record);
  return table;
}

/** Checks a change that enforces the registered pods without allowing anything. */
function enforce(registered: readonly string[], ...records: readonly FlowRecord[]) {
  const table = tableOf(records);
  const workloads = registered.map(
    (id, at): WorkloadSpec => ({
      id,
      labels: labelsOf(id),
      addresses: [`10.244.0.${at + 1}`],
      rows: [],
      outbounds: [],
      presence: "live",
      enforced: false,
    }),
  );
  const inventory = registered.map((id) => ({ name: id, workload: id, mode: "enforced" as const }));
  const { verdict, broken, missing } = checkFlowsSync({
    before: OPEN,
    after: { ...OPEN, inventory },
    workloads,
    table,
    span: SPAN,
    missing: (id) => missingGuestEvidence(table.days(id), undefined, SPAN, registered.includes(id)),
  });
  return [
    verdict,
    ...broken.map(({ workload, source }) => `${source.cidr} -> ${workload}`),
    ...missing.map(({ workload, gap }) => `${workload}: ${flowGapReason(gap)}`),
  ];
}

describe("checking a change against the flows of pods", () => {
  const young = run("web-2-a", { from: 10 });

  it("is not known to be safe for a new pod without replicas", () => {
    const other = run("db-1-a", { from: 1, to: 11 });
    expect(enforce(["web-2-a"], young, other)).toEqual([
      "unknown",
      "web-2-a: neither it nor a replica of it was recorded yet",
    ]);
  });

  it("is safe if pods of an earlier revision cover the rest of the window", () => {
    expect(enforce(["web-2-a"], young, run("web-1-a", { from: 1, to: 9 }))).toEqual(["safe"]);
  });

  it("replays a deleted replica's flows once for all pods of a revision", () => {
    const records = [young, run("web-2-b", { from: 10 })];
    const old = run("web-1-a", { from: 1, to: 11, calls: callAt(5) });
    expect(enforce(["web-2-a", "web-2-b"], ...records, old)).toEqual([
      "unsafe",
      "10.0.0.9/32 -> web-2-a",
    ]);
  });

  it("ignores a deleted replica's flows from before the window", () => {
    const old = run("web-1-a", { from: 1, to: 11, calls: callAt(2) });
    expect(enforce(["web-2-a"], young, old)).toEqual(["safe"]);
  });

  it("has a gap if a deleted replica's last page is missing", () => {
    expect(
      enforce(["web-2-a"], young, run("web-1-a", { from: 1, to: 11, isLastPageLost: true })),
    ).toEqual(["unknown", "web-1-a: its last flows have not arrived"]);
  });

  it("has a gap before a pod whose start was not observed", () => {
    const found = run("web-2-a", { from: 10, isFromStart: false });
    expect(enforce(["web-2-a"], found, run("web-1-a", { from: 1, to: 11 }))).toEqual([
      "unknown",
      "web-2-a: its start was not observed",
    ]);
  });

  it("keeps the flows of a pod that is recreated under its name", () => {
    const first = run("web-2-a", { from: 1, to: 9, calls: callAt(5) });
    expect(enforce(["web-2-a"], first, young)).toEqual(["unsafe", "10.0.0.9/32 -> web-2-a"]);
  });

  it("has a gap after the end of a guest that is still registered", () => {
    expect(enforce(["web-1-a"], run("web-1-a", { from: 1, to: 9 }))).toEqual([
      "unknown",
      "web-1-a: it has no address on its host",
    ]);
  });
});

it("suggests rules from deleted pods' flows, without the labels of a revision", () => {
  const party = { workload: "cron-7-a", labels: labelsOf("cron-7-a") };
  const calls = callAt(5).map((call) => ({ ...call, party }));
  const { rulesets } = suggestRules({
    table: tableOf([run("web-1-a", { from: 1, to: 9, calls })]),
    span: SPAN,
    fleet: [{ id: "web-2-a", labels: labelsOf("web-2-a"), addresses: [] }],
    selector: { app: ["web"] },
    configuration: OPEN,
  });
  const selector = (app: string) => ({ app: [app], "kubernetes.io/namespace": ["shop"] });
  expect(rulesets.map(({ scope, rules }) => [scope, rules?.[0]?.peers])).toEqual([
    [selector("web"), [{ workloads: selector("cron") }]],
  ]);
});
