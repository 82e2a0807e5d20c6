import { type RulesetSpec, readDocuments, rulesetText, type WorkloadSpec } from "@ringwall/policy";
import { FlowAnswer, Protocol, protocolName, RuleDirection } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { RenderedFleet } from "../testing/rendered-fleet.ts";
import { FlowTable } from "./flow-table.ts";
import { type FlowRule, ruleForFlow } from "./rule-for-flow.ts";
import { DAY_S, type FlowDirection } from "./stored-day.ts";
import { dayRecord, outboundRecord, type TestFlow } from "./testing/records.ts";

const DAY = 20_000;
const SPAN = { sinceS: DAY * DAY_S, untilS: (DAY + 1) * DAY_S };
const FLEET = [
  ["db", "prod"],
  ["db", "test"],
  ["api", "prod"],
  ["api", "test"],
].map(
  ([role = "", env = ""], at): WorkloadSpec => ({
    id: `${role}-${env}`,
    labels: { role, env },
    addresses: [`10.0.0.${at + 1}`],
    rows: [],
    outbounds: [],
    presence: "live",
    enforced: true,
  }),
);
const ADDRESSES = [...FLEET.flatMap(({ addresses }) => addresses), "192.0.2.1", "192.0.2.2"];
const UNANSWERED = { answer: FlowAnswer.UNANSWERED };
const FROM_API: TestFlow = {
  from: "10.0.0.3",
  port: 5432,
  party: { workload: "api-prod", labels: { role: "api", env: "prod" } },
  more: UNANSWERED,
};
const FROM_OFFICE: TestFlow = { from: "192.0.2.1", port: 5432, party: { addressGroup: "office" } };
const scope = { role: ["db"] };
const fromApi = (port: string) => ({
  peers: [{ workloads: { role: ["api"] } }],
  entries: [{ protocol: "tcp", ports: [port] }],
});

const configurationOf = (rulesets: readonly RulesetSpec[]) => ({
  rulesets,
  addressGroups: [{ name: "office", cidrs: ["192.0.2.0/24"] }],
  services: [],
  routes: [],
  inventory: [],
});

function ruleFor(
  flow: TestFlow,
  rulesets: readonly RulesetSpec[],
  direction: FlowDirection = "inbound",
): FlowRule {
  const table = new FlowTable(direction);
  const record = direction === "inbound" ? dayRecord : outboundRecord;
  table.put(record("db-prod", DAY, [flow, { ...FROM_API, port: 22 }]));
  const configuration = configurationOf(rulesets);
  return ruleForFlow({
    table,
    span: SPAN,
    workload: "db-prod",
    isWanted: ({ port }) => port === 5432,
    fleet: FLEET,
    configuration,
  });
}

/** Lists what the rendered policies allow. */
function allowed(rulesets: readonly RulesetSpec[]): string[] {
  const fleet = new RenderedFleet(configurationOf(rulesets), FLEET);
  const packets = [Protocol.TCP, Protocol.UDP].flatMap((protocol) =>
    [22, 5431, 5432, 5433].map((port) => ({ protocol, port })),
  );
  return FLEET.flatMap(({ id }) =>
    [RuleDirection.INBOUND, RuleDirection.OUTBOUND].flatMap((direction) =>
      ADDRESSES.flatMap((address) =>
        packets
          .filter((packet) => fleet.allows(id, direction, address, packet))
          .map(
            ({ protocol, port }) =>
              `${id} ${direction === RuleDirection.INBOUND ? "INBOUND" : "OUTBOUND"} ${address} ${port}/${protocolName(protocol)}`,
          ),
      ),
    ),
  );
}

/** Applies the rule as YAML, and returns the difference in what is allowed. */
function apply(rule: FlowRule, rulesets: readonly RulesetSpec[]) {
  if (rule.kind !== "rule") throw new Error(`no rule: ${rule.kind}`);
  const { documents, findings } = readDocuments(rulesetText(rule.suggestion.rulesets), "rule.yaml");
  expect(findings).toEqual([]);
  const added = documents.flatMap(({ document }) =>
    document.kind === "Ruleset" ? [document.spec] : [],
  );
  const [before, after] = [allowed(rulesets), allowed([...rulesets, ...added])];
  return {
    opened: after.filter((each) => !before.includes(each)),
    closed: before.filter((each) => !after.includes(each)),
    closes: rule.closes,
  };
}

describe("ruleForFlow", () => {
  it.each([
    ["an unanswered flow from a workload", FROM_API, "inbound"],
    ["a flow from one address of an address group", FROM_OFFICE, "inbound"],
    ["an outbound flow", FROM_API, "outbound"],
  ] as const)("writes YAML that allows exactly %s", (_title, flow, direction) => {
    const rulesets = [{ name: "db", scope, outbound: [fromApi("5433")] }];
    expect(apply(ruleFor(flow, rulesets, direction), rulesets)).toEqual({
      opened: [`db-prod ${direction.toUpperCase()} ${flow.from} 5432/tcp`],
      closed: [],
      closes: [],
    });
  });

  it("gives each flow's draft a name of its own, whichever drafts were applied before", () => {
    const draft = (flow: TestFlow, applied: readonly RulesetSpec[] = []) => {
      const rule = ruleFor(flow, applied);
      return rule.kind === "rule" ? rule.suggestion.rulesets : [];
    };
    const [first, second] = [draft(FROM_API), draft(FROM_OFFICE)];
    expect(first[0]?.name).toMatch(/^seen-prod-db-[0-9a-f]{8}$/);
    expect(second[0]?.name).not.toBe(first[0]?.name);
    expect(draft(FROM_API, second)).toEqual(first);
  });

  it("writes no rule if an admin deny rule decides", () => {
    const rules = [{ ...fromApi("5432"), action: "deny" as const }];
    expect(ruleFor(FROM_API, [{ name: "guard", tier: "admin", scope, rules }])).toEqual({
      kind: "denied",
    });
  });

  it("overrides a baseline deny rule, and reports that baseline allow rules stop applying", () => {
    const rules = [
      { ...fromApi("5432"), action: "deny" as const },
      { ...fromApi("22"), action: "allow" as const },
    ];
    const rulesets = [{ name: "defaults", tier: "baseline" as const, scope, rules }];
    expect(apply(ruleFor(FROM_API, rulesets), rulesets)).toEqual({
      opened: ["db-prod INBOUND 10.0.0.3 5432/tcp"],
      closed: ["db-prod INBOUND 10.0.0.3 22/tcp", "db-prod INBOUND 10.0.0.4 22/tcp"],
      closes: ["db-prod"],
    });
  });

  it("writes no rule for a flow that the rules have allowed since", () => {
    expect(ruleFor(FROM_API, [{ name: "db", scope, rules: [fromApi("5432")] }])).toEqual({
      kind: "already-allowed",
    });
  });
});
