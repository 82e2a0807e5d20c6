import { assembleConfiguration, readDocuments } from "@ringwall/policy";
import { FlowVerdict } from "@ringwall/wire";
import { expect, it } from "vitest";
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
