import type { Configuration, RuleSpec, RulesetSpec, WorkloadSpec } from "@ringwall/policy";
import { FlowAnswer, FlowGapKind, type FlowRecord } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { checkFlowsSync } from "./check-flows.ts";
import { missingEvidence } from "./evidence.ts";
import { FlowTable } from "./flow-table.ts";
import { DAY_S, type FlowDirection } from "./stored-day.ts";
import { type SuggestionRequest, suggestRules } from "./suggest-rules.ts";
import { dayRecord, outboundRecord, type TestFlow } from "./testing/records.ts";

const DAY = 20_000;
const SPAN = { sinceS: DAY * DAY_S, untilS: (DAY + 1) * DAY_S };
const EMPTY: Configuration = {
  rulesets: [],
  services: [],
  addressGroups: [],
  routes: [],
  inventory: [],
};
const FLEET = ["web", "db"].map(
  (role, at): WorkloadSpec => ({
    id: role,
    labels: { role },
    addresses: [`10.0.0.${at + 1}`],
    rows: [],
    outbounds: [],
    presence: "live",
    enforced: false,
  }),
);
const WEB = { from: "10.0.0.1", party: { workload: "web", labels: { role: "web" } } };
const DB = { from: "10.0.0.2", party: { workload: "db", labels: { role: "db" } } };
const ANYBODY = [{ cidr: "0.0.0.0/0" }];

const on = (role: string, more: Partial<RulesetSpec>): RulesetSpec => ({
  name: `${role}-${more.tier ?? "rules"}`,
  scope: { role: [role] },
  ...more,
});
const withPeers = (
  entry: NonNullable<RuleSpec["entries"]>[number],
  more: Partial<RuleSpec> = {},
) => [{ peers: ANYBODY, entries: [entry], ...more }];
const enforced = (workload: string, ...rulesets: readonly RulesetSpec[]): Configuration => ({
  ...EMPTY,
  rulesets,
  inventory: [{ name: workload, workload, mode: "enforced" }],
});
const portless = (protocol: number, flow: TestFlow): TestFlow => ({
  ...flow,
  protocol,
  port: 0,
  more: { answer: FlowAnswer.UNSPECIFIED },
});

function evidence(direction: FlowDirection, records: readonly FlowRecord[]) {
  const table = new FlowTable(direction);
  for (const record of records) table.put(record);
  return { table, missing: (id: string) => missingEvidence(table.days(id), undefined, SPAN) };
}

function check(after: Configuration, ...records: readonly FlowRecord[]) {
  const [inbound, outbound] = [evidence("inbound", records), evidence("outbound", records)];
  return checkFlowsSync({
    before: EMPTY,
    after,
    workloads: FLEET,
    span: SPAN,
    ...inbound,
    outbound,
  });
}

const gapKinds = (after: Configuration, ...records: readonly FlowRecord[]) =>
  check(after, ...records).missing.map(({ direction, gap }) => [direction, gap.kind]);

describe("checking a draft against outbound flows", () => {
  const sent = outboundRecord("web", DAY, [{ ...DB, port: 5432 }]);
  const closed = enforced("web", on("web", { outbound: [] }));

  it("is unsafe if an outbound rule would deny a flow, and safe if one allows it", () => {
    expect(check(closed, sent)).toMatchObject({
      verdict: "unsafe",
      broken: [{ workload: "web", direction: "outbound", port: 5432, source: { party: DB.party } }],
    });
    const outbound = withPeers({ protocol: "tcp" }, { peers: [{ workloads: { role: ["db"] } }] });
    expect(check(enforced("web", on("web", { outbound })), sent).verdict).toBe("safe");
  });

  it("is unsafe if a deny rule overrides an allow rule", () => {
    const allow = on("web", { outbound: withPeers({ protocol: "any" }) });
    const deny = on("web", {
      tier: "admin",
      outbound: withPeers({ protocol: "tcp" }, { action: "deny" }),
    });
    expect(check(enforced("web", allow, deny), sent).verdict).toBe("unsafe");
  });

  it("needs outbound flow data only if the draft closes something outbound", () => {
    const old = dayRecord("web", DAY, []);
    expect(gapKinds(closed, old)).toEqual([["outbound", FlowGapKind.OUTBOUND_NOT_RECORDED]]);
    expect(check(enforced("web"), old).verdict).toBe("safe");
  });

  it("does not trust outbound fields that an older flow-keeper copied without their parties", () => {
    const copied = { ...outboundRecord("web", DAY, [DB]), outboundFlowParties: [] };
    expect(gapKinds(closed, copied)).toEqual([["outbound", FlowGapKind.OUTBOUND_NOT_RECORDED]]);
  });

  it("keeps the deny rule and the direction when a stored day is listed again", () => {
    const record = outboundRecord("web", DAY, [{ ...DB, more: { deniedBy: 2 } }]);
    record.page?.ruleIds.push("other/tcp", "guardrail/tcp");
    const listed = new FlowTable("outbound").put(record).record("web", 0);
    const again = evidence("outbound", [listed]).table;
    expect([...again.flowsTo("web", SPAN)]).toMatchObject([
      { rule: "", deniedBy: "guardrail/tcp" },
    ]);
    expect(evidence("inbound", [listed]).table.size).toBe(0);
  });
});

describe("checking a draft against flows of other protocols", () => {
  it.each([
    ["gre", 47, { protocol: "gre" }, "safe"],
    ["gre", 47, { protocol: "esp" }, "unsafe"],
    ["sctp", 132, { protocol: "sctp" }, "safe"],
    ["sctp", 132, { protocol: "sctp", ports: ["3868"] }, "unknown"],
    ["icmp", 1, { protocol: "icmp" }, "safe"],
    ["icmp", 1, { protocol: "icmp", types: ["echo-reply"] }, "unknown"],
  ])("finds that %s (%i) under the entry %j is %s", (_, protocol, entry, verdict) => {
    const after = enforced("db", on("db", { rules: withPeers(entry) }));
    expect(check(after, dayRecord("db", DAY, [portless(protocol, WEB)])).verdict).toBe(verdict);
  });

  const vrrp = withPeers({ protocol: "vrrp" });
  const heard = dayRecord("db", DAY, [portless(112, WEB)]);

  it("is not safe if the active VRRP router could no longer hear its standby", () => {
    const quiet = dayRecord("web", DAY, []);
    expect(gapKinds(enforced("web"), heard, quiet)).toEqual([
      ["inbound", FlowGapKind.VRRP_STANDBY],
    ]);
    expect(check(enforced("web", on("web", { rules: vrrp })), heard, quiet).verdict).toBe("safe");
  });

  it("is not safe if a VRRP router whose standby has no agent could hear nobody", () => {
    const sent = outboundRecord("web", DAY, [portless(112, { from: "224.0.0.18" })]);
    expect(gapKinds(enforced("web"), sent)).toEqual([["inbound", FlowGapKind.VRRP_STANDBY]]);
    const rules = withPeers({ protocol: "vrrp" }, { peers: [{ cidr: "10.0.0.9/32" }] });
    expect(check(enforced("web", on("web", { rules })), sent).verdict).toBe("safe");
  });

  it("is not safe if the standby VRRP router could not advertise", () => {
    heard.page = heard.page && { ...heard.page, outboundFromUnixS: BigInt(SPAN.sinceS) };
    const silenced = enforced("db", on("db", { rules: vrrp, outbound: [] }));
    expect(gapKinds(silenced, heard)).toEqual([["outbound", FlowGapKind.VRRP_STANDBY]]);
    expect(check(enforced("db", on("db", { rules: vrrp, outbound: vrrp })), heard).verdict).toBe(
      "safe",
    );
  });
});

describe("suggesting outbound rules", () => {
  const suggest = (flows: readonly TestFlow[], more: Partial<SuggestionRequest> = {}) =>
    suggestRules({
      table: evidence("outbound", [outboundRecord("web", DAY, flows)]).table,
      span: SPAN,
      fleet: FLEET,
      selector: { role: ["web"] },
      configuration: EMPTY,
      ...more,
    });

  it("allows exactly the flows, and leaves the inbound direction alone", () => {
    const flows = [{ ...DB, protocol: 132, port: 3868 }, portless(89, { from: "224.0.0.5" })];
    const { rulesets } = suggest(flows);
    expect(rulesets).toEqual([
      {
        name: "sent-web",
        scope: { role: ["web"] },
        outbound: [
          { peers: [{ cidr: "224.0.0.5/32" }], entries: [{ protocol: "ip-89" }] },
          {
            peers: [{ workloads: { role: ["db"] } }],
            entries: [{ protocol: "sctp", ports: ["3868"] }],
          },
        ],
      },
    ]);
    expect(check(enforced("web", ...rulesets), outboundRecord("web", DAY, flows)).verdict).toBe(
      "safe",
    );
  });

  it.each(["admin", "baseline"] as const)("lists a flow that the %s tier denies", (tier) => {
    const outbound = withPeers({ protocol: "tcp", ports: ["25"] }, { action: "deny" });
    const configuration = { ...EMPTY, rulesets: [on("web", { tier, outbound })] };
    const { rulesets, omitted } = suggest([DB, { ...DB, port: 25 }], { configuration });
    expect(rulesets[0]?.outbound?.map(({ entries }) => entries)).toEqual([
      [{ protocol: "tcp", ports: ["443"] }],
    ]);
    expect(omitted).toMatchObject([
      { reason: "denied", direction: "outbound", flow: { port: 25 } },
    ]);
  });

  it("keeps a negated term of the selector in the scope", () => {
    const selector = { "role?": ["*"], "env!": ["prod"] };
    const { rulesets } = suggest([DB], { selector });
    expect(rulesets.map(({ scope }) => scope)).toEqual([{ role: ["web"], "env!": ["prod"] }]);
  });
});
