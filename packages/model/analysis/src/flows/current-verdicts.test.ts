import { assembleConfiguration, readDocuments, type WorkloadSpec } from "@ringwall/policy";
import { FlowVerdict } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { currentVerdicts } from "./current-verdicts.ts";
import { FlowTable } from "./flow-table.ts";
import type { FlowDirection } from "./stored-day.ts";
import { dayRecord, outboundRecord, type TestFlow } from "./testing/records.ts";

const { ALLOWED, ALWAYS_ACCEPTED, NOT_ALLOWED } = FlowVerdict;
const RULES = `kind: Ruleset
name: db
scope: app=db
rules: [{ peers: [{ workloads: app=api }], entries: [tcp/443, icmp/echo-request] }]
outbound: [{ peers: [{ workloads: app=api }], entries: [tcp/443, icmp/echo-request] }]
`;
const { configuration } = assembleConfiguration(readDocuments(RULES, "db.yaml").documents);
const API = { workload: "api", labels: { app: "api" } };
const LAB = { workload: "lab", labels: { app: "lab" } };

/** Evaluates a flow after both of its ends were deleted. */
function evaluate(direction: FlowDirection, flow: Omit<TestFlow, "from">, ruleIds: string[] = []) {
  const table = new FlowTable(direction);
  const build = direction === "inbound" ? dayRecord : outboundRecord;
  const record = build("db", 1, [{ from: "10.0.0.1", ...flow }]);
  record.page?.ruleIds.push(...ruleIds);
  const [recorded] = table.put({ ...record, labels: { app: "db" } }).flows();
  return recorded && currentVerdicts(configuration, [], table, ["db"])("db", recorded);
}

it.each([
  ["a peer that the rules allow", { party: API }, NOT_ALLOWED, ALLOWED],
  ["a peer that no rule allows any more", { party: LAB }, ALLOWED, NOT_ALLOWED],
  ["an address that no rule allows any more", {}, ALLOWED, NOT_ALLOWED],
  ["an exempt port", { party: LAB }, ALWAYS_ACCEPTED, ALWAYS_ACCEPTED],
  ["an address that two pods had", { party: { ...API, others: [LAB] } }, NOT_ALLOWED, NOT_ALLOWED],
  ["an unknown ICMP type", { party: API, protocol: 1, port: 0 }, NOT_ALLOWED, NOT_ALLOWED],
])("evaluates a flow with %s", (_, flow, verdict, expected) => {
  for (const direction of ["inbound", "outbound"] as const)
    expect(evaluate(direction, { ...flow, more: { verdict } })?.verdict).toBe(expected);
});

it("keeps an unattributed flow allowed while the selector rule that allowed it exists", () => {
  const rule = evaluate("inbound", { party: API })?.rule ?? "";
  const flow = { more: { verdict: ALLOWED, rule: 1 } };
  expect(evaluate("inbound", flow, [rule])?.verdict).toBe(ALLOWED);
});

it("a flow that an ended grant allowed is not allowed, and still names the grant's rule", () => {
  const flow = { party: LAB, more: { verdict: ALLOWED, rule: 1 } };
  expect(evaluate("inbound", flow, ["grant:a/tcp"])).toMatchObject({
    verdict: NOT_ALLOWED,
    rule: "grant:a/tcp",
  });
  expect(evaluate("inbound", flow, ["a/tcp"])?.rule).toBe("");
});

describe.each(["inbound", "outbound"] as const)("the peer of an %s flow", (direction) => {
  const build = direction === "inbound" ? dayRecord : outboundRecord;
  const peer = (app: string) => ({ workload: "peer", labels: { app } });
  const registered = (app: string): WorkloadSpec => ({
    ...{ id: "peer", labels: { app }, addresses: ["10.0.0.1"], rows: [], outbounds: [] },
    ...{ presence: "live", enforced: false },
  });

  /** Returns the peer's `app` and the verdict of each flow. The flows are one a day. */
  function show(
    flows: readonly Omit<TestFlow, "from">[],
    { workloads = [] as WorkloadSpec[], inventory = "", ids = ["db"] } = {},
  ) {
    const table = new FlowTable(direction);
    for (const [day, flow] of flows.entries()) {
      const record = build("db", day + 1, [{ from: "10.0.0.1", ...flow }]);
      table.put({ ...record, labels: { app: "db" } });
    }
    table.put({ ...build("peer", flows.length, []), labels: { app: "api" } });
    const { documents } = readDocuments(`${RULES}${inventory}`, "db.yaml");
    const current = assembleConfiguration(documents).configuration;
    const evaluate = currentVerdicts(current, workloads, table, ids);
    return [...table.flowsTo("db", { sinceS: 0 })]
      .map((flow) => evaluate("db", flow))
      .map(({ source, verdict }) => [source.party.labels.app, verdict]);
  }

  it.each([
    ["api", ALLOWED],
    ["web", NOT_ALLOWED],
  ])("has its current label %s after two relabels", (app, verdict) => {
    const flows = [{ party: peer("lab") }, { party: peer("api") }];
    expect(show(flows, { workloads: [registered(app)] })).toEqual(flows.map(() => [app, verdict]));
  });

  it("has its current labels on an exempt port", () => {
    const flow = { party: peer("lab"), more: { verdict: ALWAYS_ACCEPTED } };
    expect(show([flow], { workloads: [registered("web")] })).toEqual([["web", ALWAYS_ACCEPTED]]);
  });

  it("has the inventory's labels, whether it is registered or deleted", () => {
    const inventory = "---\nkind: Inventory\nname: peer\nworkload: peer\nlabels: { app: api }\n";
    for (const workloads of [[registered("lab")], []])
      expect(show([{ party: peer("lab") }], { workloads, inventory })).toEqual([["api", ALLOWED]]);
  });

  it("has each flow's recorded labels once it is deleted, even if its own flows are listed too", () => {
    for (const ids of [["db"], ["db", "peer"]]) {
      expect(show([{ party: peer("lab") }, { party: peer("api") }], { ids })).toEqual([
        ["lab", NOT_ALLOWED],
        ["api", ALLOWED],
      ]);
    }
  });

  it("is the allowed holder of a reused address, if the host allowed the flow", () => {
    const party = { ...LAB, others: [API] };
    const flows = [ALLOWED, NOT_ALLOWED].map((verdict) => ({ party, more: { verdict } }));
    expect(show(flows)).toEqual([
      ["api", ALLOWED],
      ["lab", NOT_ALLOWED],
    ]);
  });
});
