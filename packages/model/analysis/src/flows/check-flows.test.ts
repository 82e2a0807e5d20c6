import { create } from "@bufbuild/protobuf";
import type { Configuration, WorkloadSpec } from "@ringwall/policy";
import { configurations, workloadLists } from "@ringwall/policy/testing";
import { FlowAnswer, FlowGapKind, FlowGapSchema, FlowVerdict } from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { checkFlowsSync, type FlowCheck } from "./check-flows.ts";
import { currentVerdicts } from "./current-verdicts.ts";
import { FlowTable } from "./flow-table.ts";
import { DAY_S } from "./stored-day.ts";
import { suggestRules } from "./suggest-rules.ts";
import { dayRecord, type TestFlow } from "./testing/records.ts";

const DAY = 20_000;
const SPAN = { sinceS: DAY * DAY_S, untilS: (DAY + 1) * DAY_S };
const EMPTY: Configuration = {
  rulesets: [],
  services: [],
  addressGroups: [],
  routes: [],
  inventory: [],
};

const workload = (id: string, address: string): WorkloadSpec => ({
  id,
  labels: { role: id.replace(/-.*/, "") },
  addresses: [address],
  rows: [],
  outbounds: [],
  presence: "live",
  enforced: false,
});
const WORKLOADS = [workload("db-1", "10.0.0.1"), workload("web-1", "10.0.0.2")];
const WEB = { workload: "web-1", labels: { role: "web" } };

const enforced = (configuration: Configuration, workloads = WORKLOADS): Configuration => ({
  ...configuration,
  inventory: workloads.map(({ id }) => ({ name: id, workload: id, mode: "enforced" })),
});

const check = (
  flows: readonly TestFlow[],
  after: Configuration,
  missing: Parameters<typeof checkFlowsSync>[0]["missing"] = () => [],
): FlowCheck => {
  const table = new FlowTable();
  table.put(dayRecord("db-1", DAY, flows));
  return checkFlowsSync({
    before: EMPTY,
    after,
    workloads: WORKLOADS,
    table,
    span: SPAN,
    missing,
  });
};

describe("checking a change against observed flows", () => {
  const fromWeb = { from: "10.0.0.2", port: 5432, party: WEB };

  it("is unsafe and names the flow if one would be denied", () => {
    const { verdict, broken } = check([fromWeb], enforced(EMPTY));
    expect(verdict).toBe("unsafe");
    expect(broken).toMatchObject([{ workload: "db-1", port: 5432, source: { party: WEB } }]);
  });

  it("includes flows with future timestamps from a host whose clock is ahead", () => {
    const aheadS = BigInt(SPAN.untilS + 3_600);
    const times = { firstUnixS: aheadS, lastUnixS: aheadS };
    expect(check([{ ...fromWeb, more: times }], enforced(EMPTY)).verdict).toBe("unsafe");
  });

  it("is safe if the rules allow every observed flow", () => {
    const rule = {
      peers: [{ workloads: { role: ["web"] } }],
      entries: [{ protocol: "tcp", ports: ["5432"] }],
    };
    const ruleset = { name: "db", scope: { role: ["db"] }, rules: [rule] };
    const after = enforced({ ...EMPTY, rulesets: [ruleset] });
    expect(check([fromWeb], after).verdict).toBe("safe");
  });

  it("is unknown if flow data is missing, but only for workloads that the change restricts", () => {
    const gap = create(FlowGapSchema, { kind: FlowGapKind.OFFLINE });
    const missing = (id: string) => (id === "web-1" ? [gap] : []);
    expect(check([], enforced(EMPTY), missing).verdict).toBe("unknown");
    const [db] = WORKLOADS;
    expect(check([], enforced(EMPTY, db && [db]), missing).verdict).toBe("safe");
    expect(check([], EMPTY, () => [gap]).verdict).toBe("safe");
  });

  it("lists unanswered TCP separately and ignores always-accept ports", () => {
    const scan = { from: "10.0.0.9", more: { answer: FlowAnswer.UNANSWERED } };
    const rescue = { from: "10.0.0.9", port: 22, more: { verdict: FlowVerdict.ALWAYS_ACCEPTED } };
    const { verdict, unanswered } = check([scan, rescue], enforced(EMPTY));
    expect(verdict).toBe("safe");
    expect(unanswered).toMatchObject([{ port: 443 }]);
  });

  it("ignores closed UDP ports, but not listening ones or those that an older agent recorded", () => {
    const verdictOf = (answer: FlowAnswer) =>
      check([{ ...fromWeb, protocol: 17, more: { answer } }], enforced(EMPTY)).verdict;
    expect(verdictOf(FlowAnswer.UNANSWERED)).toBe("safe");
    expect(verdictOf(FlowAnswer.ANSWERED)).toBe("unsafe");
    expect(verdictOf(FlowAnswer.UNSPECIFIED)).toBe("unsafe");
  });

  it("lists a past ephemeral port separately, unless the caller uses such TCP ports repeatedly", () => {
    const past = (port: number, protocol: number) => ({
      ...fromWeb,
      port,
      protocol,
      more: { answer: FlowAnswer.EPHEMERAL },
    });
    const once = check([past(40_000, 6), past(40_001, 17), past(40_002, 17)], enforced(EMPTY));
    expect(once.verdict).toBe("safe");
    expect(once.ephemeral.map(({ port }) => port)).toEqual([40_000, 40_001, 40_002]);
    expect(check([past(40_000, 6), past(40_001, 6)], enforced(EMPTY)).verdict).toBe("unsafe");
  });

  it("is unsafe for another IP protocol even if rules allow all TCP, UDP and ICMP", () => {
    const peers = [{ cidr: "0.0.0.0/0" }, { cidr: "::/0" }];
    const entries = ["tcp", "udp", "icmp"].map((protocol) => ({ protocol }));
    const ruleset = { name: "db", scope: { role: ["db"] }, rules: [{ peers, entries }] };
    const vrrp = { ...fromWeb, protocol: 112, port: 0, more: { answer: FlowAnswer.UNSPECIFIED } };
    const { verdict, broken } = check([vrrp], enforced({ ...EMPTY, rulesets: [ruleset] }));
    expect(verdict).toBe("unsafe");
    expect(broken).toMatchObject([{ protocol: 112 }]);
  });

  it("is unknown for an aggregated source prefix that stays only partly allowed", () => {
    const rule = { peers: [{ cidr: "192.0.2.0/25" }], entries: [{ protocol: "tcp" }] };
    const ruleset = { name: "db", scope: { role: ["db"] }, rules: [rule] };
    const after = enforced({ ...EMPTY, rulesets: [ruleset] });
    const { verdict, missing } = check([{ from: "192.0.2.0/24" }], after);
    expect(verdict).toBe("unknown");
    expect(missing).toMatchObject([{ gap: { kind: FlowGapKind.SOURCE_IN_PART } }]);
  });
});

describe("suggested rules", () => {
  const target = fc.record({
    to: fc.constantFrom("w1", "w2", "w3", "w4", "w5", "w6"),
    by: fc.constantFrom("w1", "w2", "w3", "gone", ""),
    port: fc.constantFrom(22, 443, 5432),
    protocol: fc.constantFrom(6, 17, 1),
  });

  it("allow every recorded flow when enforced on an empty configuration", async () => {
    await fc.assert(
      fc.property(
        configurations,
        workloadLists,
        fc.array(target, { maxLength: 12 }),
        (configuration, workloads, calls) => {
          const table = new FlowTable();
          const present = new Map(workloads.map((each) => [each.id, each]));
          for (const id of present.keys()) {
            const flows = calls.filter(({ to }) => to === id);
            const record = flows.map(({ by, port, protocol }, at) => {
              const labels = present.get(by)?.labels ?? { app: "gone" };
              const from = present.get(by)?.addresses[0] ?? `192.0.2.${at}`;
              return { from, port, protocol, party: by === "" ? {} : { workload: by, labels } };
            });
            table.put(dayRecord(id, DAY, record));
          }
          const empty = { ...EMPTY, addressGroups: configuration.addressGroups };
          const { rulesets, omitted } = suggestRules({
            table,
            span: SPAN,
            fleet: workloads,
            selector: {},
            configuration: empty,
          });
          const after = enforced({ ...empty, rulesets }, workloads);
          const before = EMPTY;
          const free = workloads.map((each) => ({ ...each, enforced: false }));
          const { broken } = checkFlowsSync({
            before,
            after,
            workloads: free,
            table,
            span: SPAN,
            missing: () => [],
          });
          const written = broken.filter(
            (flow) => !omitted.some((each) => each.workload === flow.workload),
          );
          expect(written).toEqual([]);
        },
      ),
      { numRuns: 200 },
    );
  });
});

describe("a flow that passed only through the fallback", () => {
  const ssh = { from: "10.0.0.2", port: 22, party: WEB, more: { verdict: FlowVerdict.FALLBACK } };
  const listing = (role) => {
    const rule = {
      peers: [{ workloads: { role: [role] } }],
      entries: [{ protocol: "tcp", ports: ["22"] }],
    };
    return enforced({
      ...EMPTY,
      rulesets: [{ name: "ssh", scope: { role: ["db"] }, rules: [rule] }],
    });
  };

  it("survives enforcement", () => {
    expect(check([ssh], enforced(EMPTY)).verdict).toBe("safe");
  });

  it("is cut by a rule that lists its port for others", () => {
    const table = new FlowTable();
    table.put(dayRecord("db-1", DAY, [ssh]));
    const input = {
      before: enforced(EMPTY),
      workloads: WORKLOADS,
      table,
      span: SPAN,
      missing: () => [],
    };
    expect(checkFlowsSync({ ...input, after: listing("bastion") }).broken).toMatchObject([
      { port: 22 },
    ]);
    expect(checkFlowsSync({ ...input, after: listing("web") }).verdict).toBe("safe");
  });

  it("gets the verdict of today's rules", () => {
    const table = new FlowTable();
    table.put(dayRecord("db-1", DAY, [ssh]));
    const [flow] = table.flowsTo("db-1", SPAN);
    const verdicts = [EMPTY, listing("web"), listing("bastion")].map(
      (configuration) =>
        currentVerdicts(configuration, WORKLOADS, table, ["db-1"])("db-1", flow).verdict,
    );
    expect(verdicts).toEqual([FlowVerdict.FALLBACK, FlowVerdict.ALLOWED, FlowVerdict.NOT_ALLOWED]);
  });

  it.each([FlowVerdict.FALLBACK, FlowVerdict.ALWAYS_ACCEPTED])(
    "gets a rule for the verdict %i",
    (verdict) => {
      const table = new FlowTable();
      table.put(dayRecord("db-1", DAY, [{ ...ssh, more: { verdict } }]));
      const request = { table, span: SPAN, fleet: WORKLOADS, selector: {}, configuration: EMPTY };
      expect(suggestRules({ ...request, coversAlwaysAccepted: () => true }).rulesets).toMatchObject(
        [{ rules: [{ entries: [{ ports: ["22"] }] }] }],
      );
    },
  );
});
