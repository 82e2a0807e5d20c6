import { matches } from "@ringwall/labels";
import type { RuleSpec, SelectorSpec } from "@ringwall/policy";
import { FlowAnswer } from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { Labelled, Labels } from "./fleet-index.ts";
import { FlowTable } from "./flow-table.ts";
import { DAY_S } from "./stored-day.ts";
import { type SuggestionRequest, suggestRules } from "./suggest-rules.ts";
import { dayRecord, type TestFlow } from "./testing/records.ts";

const DAY = 20_000;
const SPAN = { sinceS: DAY * DAY_S, untilS: (DAY + 1) * DAY_S };

const host = (id: string, labels: Labels, at: number): Labelled => ({
  id,
  labels,
  addresses: [`10.0.${at >> 8}.${at & 255}`],
});
const flowFrom = ({ id, labels, addresses }: Labelled, port: number): TestFlow => ({
  from: addresses[0] ?? "",
  port,
  party: { workload: id, labels },
});

function suggest(
  fleet: readonly Labelled[],
  flowsTo: (workload: Labelled) => readonly TestFlow[],
  request: Pick<SuggestionRequest, "selector"> & Partial<SuggestionRequest>,
) {
  const table = new FlowTable();
  for (const workload of fleet) table.put(dayRecord(workload.id, DAY, flowsTo(workload)));
  const configuration = { addressGroups: [], rulesets: [], services: [] };
  return suggestRules({ table, span: SPAN, fleet, configuration, ...request });
}

it("suggests no permanent rule for a flow that a rule with a deadline allowed", () => {
  const flows = [1, 2, 3].map((rule) => ({ from: `192.0.2.${rule}`, more: { rule } }));
  const record = dayRecord("db", DAY, flows);
  record.page?.ruleIds.push("grant:a/tcp", "b/tcp", "c/tcp");
  const table = new FlowTable();
  table.put(record);
  const rules = [{ id: "b", peers: [], expires: "2030-01-01T00:00Z" }];
  const configuration = {
    addressGroups: [],
    services: [],
    rulesets: [{ name: "x", scope: {}, rules }],
  };
  const request = { selector: {}, table, configuration };
  const { rulesets, omitted } = suggest([host("db", { role: "db" }, 1)], () => [], request);
  expect(rulesets).toMatchObject([{ rules: [{ peers: [{ cidr: "192.0.2.3/32" }] }] }]);
  expect(omitted.map(({ reason }) => reason)).toEqual(["temporary", "temporary"]);
});

describe("suggestRules with prefixes", () => {
  const db = host("db", { role: "db" }, 1);
  const fleet = [
    db,
    { id: "far", labels: { role: "far" }, addresses: ["240.0.1.2", "2001:db8:0:2::2"] },
    { id: "node", labels: {}, addresses: [], guestNetworks: ["240.2.0.0/23", "2001:db8:2::/64"] },
  ];
  const from = (...prefixes: string[]) =>
    suggest(fleet, (to) => (to === db ? prefixes.map((each) => ({ from: each })) : []), {
      selector: {},
    });

  it("leaves out a /24 or /48 that has workloads, or is for a node's next pods", () => {
    const own = ["240.0.1.0/24", "2001:db8::/48", "240.2.1.0/24", "2001:db8:2::/48"];
    const { rulesets, omitted, prefixesWithWorkloads } = from(...own, "240.2.2.0/24");
    expect(rulesets).toMatchObject([{ rules: [{ peers: [{ cidr: "240.2.2.0/24" }] }] }]);
    expect(omitted.map(({ flow, reason }) => `${flow.source.cidr} ${reason}`).sort()).toEqual(
      own.map((cidr) => `${cidr} workload-prefix`).sort(),
    );
    expect(prefixesWithWorkloads).toEqual([]);
  });

  it("names any other peer by address that admits workloads", () => {
    expect(from("0.0.0.0/0", "240.0.1.2", "240.0.1.3").prefixesWithWorkloads).toEqual([
      "0.0.0.0/0",
      "240.0.1.2/32",
    ]);
  });
});

describe("suggestRules on three hosts", () => {
  const shop = (role: string, at: number) => host(role, { app: "shop", role }, at);
  const [db, api, web] = [shop("db", 1), shop("api", 2), shop("web", 3)];
  const toDb = (flows: readonly TestFlow[], more: Partial<SuggestionRequest> = {}) =>
    suggest([db, api, web], (to) => (to === db ? flows : []), {
      selector: { role: ["db"] },
      ...more,
    });
  const scope = { app: ["shop"], role: ["db"] };
  const entries = [{ protocol: "tcp", ports: ["5432"] }];

  it("opens only the observed pair", () => {
    const { rulesets, pairs } = toDb([flowFrom(api, 5432)]);
    const peers = [{ workloads: { app: ["shop"], role: ["api"] } }];
    expect(rulesets).toEqual([{ name: "seen-shop-db", scope, rules: [{ peers, entries }] }]);
    expect(pairs).toEqual([{ ruleset: "seen-shop-db", rule: 0, opened: 1, seen: 1 }]);
  });

  it("widens peers with groupBy, and keeps the scope within the selector", () => {
    const { rulesets, pairs } = toDb([flowFrom(api, 5432)], { groupBy: ["app"] });
    expect(rulesets).toMatchObject([{ scope }]);
    expect(rulesets[0]?.rules).toEqual([{ peers: [{ workloads: { app: ["shop"] } }], entries }]);
    expect(pairs).toMatchObject([{ opened: 2, seen: 1 }]);
  });

  it("suggests listening UDP, drops closed ports, and lists the rest apart", () => {
    const flow = (protocol: number, port: number, answer: FlowAnswer) => ({
      ...flowFrom(api, port),
      protocol,
      more: { answer },
    });
    const { rulesets, omitted } = toDb([
      flow(17, 514, FlowAnswer.ANSWERED),
      flow(17, 22_601, FlowAnswer.UNANSWERED),
      flow(17, 40_000, FlowAnswer.EPHEMERAL),
      flow(112, 0, FlowAnswer.UNSPECIFIED),
      flow(300, 0, FlowAnswer.UNSPECIFIED),
    ]);
    expect(rulesets).toMatchObject([
      { rules: [{ entries: [{ protocol: "udp", ports: ["514"] }, { protocol: "vrrp" }] }] },
    ]);
    expect(omitted).toMatchObject([
      { reason: "ephemeral-port", flow: { port: 40_000 } },
      { reason: "other-protocol", flow: { protocol: 300 } },
    ]);
  });

  it("uses an address group that contains workloads only with groupBy", () => {
    const flows = [{ from: "10.9.0.1", party: { addressGroup: "lan" } }];
    const groupOf = (cidr: string, more: Partial<SuggestionRequest> = {}) => {
      const configuration = {
        addressGroups: [{ name: "lan", cidrs: [cidr] }],
        rulesets: [],
        services: [],
      };
      const { rulesets, pairs } = toDb(flows, { configuration, ...more });
      return [rulesets[0]?.rules[0]?.peers, pairs[0]?.opened];
    };
    expect(groupOf("10.9.0.0/16")).toEqual([[{ addressGroup: "lan" }], 1]);
    expect(groupOf("10.0.0.0/8")).toEqual([[{ cidr: "10.9.0.1/32" }], 1]);
    expect(groupOf("10.0.0.0/8", { groupBy: ["app"] })).toEqual([[{ addressGroup: "lan" }], 3]);
  });
});

describe.each([
  { size: "small", minLength: 2, maxLength: 6, numRuns: 200 },
  { size: "large", minLength: 150, maxLength: 400, numRuns: 15 },
])("suggestRules on $size random fleets", ({ minLength, maxLength, numRuns }) => {
  const labels = fc.record(
    {
      app: fc.constantFrom("shop", "blog"),
      role: fc.constantFrom("db", "api", "web"),
      env: fc.constantFrom("prod", "test"),
      host: fc.nat(500).map((number) => `h${number}`),
    },
    { requiredKeys: ["app"] },
  );
  const fleets = fc
    .array(labels, { minLength, maxLength })
    .map((all) => all.map((each, at) => host(`w${at}`, each, at)));
  const calls = fc.array(fc.tuple(fc.nat(), fc.nat(), fc.constantFrom(22, 443, 5432)), {
    minLength,
    maxLength: maxLength * 2,
  });
  const selectors = fc.constantFrom<SelectorSpec>(
    { app: ["shop"] },
    { role: ["db"] },
    { role: ["db", "api"], env: ["prod"] },
  );
  const groupings = fc.constantFrom(undefined, undefined, ["app"], ["role", "env"]);
  const admits = ({ peers }: RuleSpec, { labels: own }: Labelled) =>
    peers.some(({ workloads }) => matches(workloads, own));
  const opens = ({ entries = [] }: RuleSpec, port: number) =>
    entries.some(({ ports }) => ports?.includes(`${port}`));
  const hasLabelsOf = (one: Labelled, other: Labelled) =>
    Object.entries(other.labels).every(([key, value]) => one.labels[key] === value);

  it("allows every flow, stays within the selector, is narrow, and counts its pairs", async () => {
    const law = fc.property(
      fleets,
      calls,
      selectors,
      groupings,
      (fleet, drawn, selector, groupBy) => {
        const seen = drawn.flatMap(([a, b, port]) => {
          const [from, to] = [fleet[a % fleet.length], fleet[b % fleet.length]];
          return from && to && from !== to ? [{ from, to, port }] : [];
        });
        const flowsTo = (workload: Labelled) =>
          seen.filter(({ to }) => to === workload).map(({ from, port }) => flowFrom(from, port));
        const { rulesets, pairs } = suggest(fleet, flowsTo, {
          selector,
          ...(groupBy && { groupBy }),
        });
        const wanted = seen.filter(({ to }) => matches(selector, to.labels));
        const allowed = new Set<(typeof wanted)[number]>();
        const counted = rulesets.flatMap(({ name, scope, rules }) => {
          // Holds for future workloads too, not only for the drawn ones.
          for (const [key, values] of Object.entries(selector)) {
            expect(values).toContain(scope[key]?.join());
          }
          const destinations = fleet.filter((each) => matches(scope, each.labels));
          return rules.map((rule, at) => {
            const sources = fleet.filter((each) => admits(rule, each));
            const used = wanted.filter(
              ({ from, to, port }) =>
                destinations.includes(to) && admits(rule, from) && opens(rule, port),
            );
            for (const call of used) allowed.add(call);
            const opened = destinations.flatMap((to) =>
              sources.filter((from) => from !== to).map((from) => ({ from, to })),
            );
            if (groupBy === undefined) {
              // No selector could exclude an opened pair: it has all the labels of an observed pair.
              for (const port of rule.entries?.flatMap(({ ports = [] }) => ports) ?? []) {
                const onPort = used.filter((call) => `${call.port}` === port);
                const isExplained = ({ from, to }: (typeof opened)[number]) =>
                  onPort.some((call) => hasLabelsOf(from, call.from) && hasLabelsOf(to, call.to));
                expect(opened.filter((pair) => !isExplained(pair))).toEqual([]);
              }
            }
            const seenPairs = new Set(used.map(({ from, to }) => `${from.id} ${to.id}`));
            return { ruleset: name, rule: at, opened: opened.length, seen: seenPairs.size };
          });
        });
        expect(pairs).toEqual(counted);
        expect(allowed.size).toBe(wanted.length);
      },
    );
    await fc.assert(law, { numRuns });
  });
});
