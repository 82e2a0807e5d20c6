import { matches } from "@ringwall/labels";
import type { Configuration, ModeName, SelectorSpec, WorkloadSpec } from "@ringwall/policy";
import { effectiveWorkloads, LIMITS, modeChange } from "@ringwall/policy";
import { configurations, workloadLists } from "@ringwall/policy/testing";
import { Protocol } from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { explainConnection } from "../explain/explain-connection.ts";
import { countCoveringChanges, type Probe } from "../testing/covering-changes.ts";
import { type ConnectionChange, connectionChanges } from "./connection-changes.ts";
import { SetNames } from "./set-names.ts";

/** Workload addresses, and the addresses on both sides of every prefix boundary. */
const ADDRESSES = [
  "10.0.0.1",
  "10.0.0.2",
  "fd00::1",
  "fd00::2",
  "0.0.0.0",
  "9.255.255.255",
  "10.0.0.0",
  "10.255.255.255",
  "11.0.0.0",
  "192.0.1.255",
  "192.0.2.0",
  "192.0.2.255",
  "192.0.3.0",
  "255.255.255.255",
  "::1",
  "fcff:ffff::",
  "fd00::",
  "fdff:ffff::",
  "fe00::",
];
const PORTS = [0, 21, 22, 23, 79, 80, 90, 91, 442, 443, 444, 65_535];
const PROTOCOLS = [Protocol.TCP, Protocol.UDP, Protocol.ICMP];

const isIn = (changes: readonly ConnectionChange[], probe: Probe, isHeld: boolean) => {
  const count = countCoveringChanges(changes, probe, isHeld);
  expect(count).toBeLessThan(2);
  return count === 1;
};

const probes = fc.array(
  fc.record({
    from: fc.constantFrom(...ADDRESSES),
    to: fc.constantFrom("w1", "w2", "w3", "w4", "w5", "w6"),
    protocol: fc.constantFrom(...PROTOCOLS),
    port: fc.constantFrom(...PORTS),
  }),
  { minLength: 8, maxLength: 8 },
);

const checkProbe = (
  before: Configuration,
  after: Configuration,
  workloads: readonly WorkloadSpec[],
  changes: ReturnType<typeof connectionChanges>,
  probe: Probe,
) => {
  const { from, to, port, protocol } = probe;
  const { weakened } = modeChange(before, after, workloads);
  const later = workloads.map((each) =>
    weakened.includes(each.id) ? { ...each, enforced: false } : each,
  );
  const was = explainConnection(before, workloads, from, to, port, protocol).allowed;
  const is = explainConnection(after, later, from, to, port, protocol).allowed;
  const isHeld = workloads.some(
    ({ addresses, presence }) => presence !== "expired" && addresses.includes(probe.from),
  );
  expect({
    ...probe,
    opens: isIn(changes.opens, probe, isHeld),
    closes: isIn(changes.closes, probe, isHeld),
  }).toEqual({
    ...probe,
    opens: is === true && was === false,
    closes: was === true && is === false,
  });
};

const selector = fc.constantFrom<SelectorSpec[]>(
  { app: ["a", "b"] },
  { app: ["a"] },
  { env: ["a", "c"] },
  { app: ["b", "c"], env: ["a", "b"] },
);
const cidr = fc.constantFrom(
  "0.0.0.0/0",
  "10.0.0.0/8",
  "10.0.0.0/31",
  "10.0.0.1/32",
  "::/0",
  "fd00::/8",
);
const peer = fc.oneof(
  fc.record({ workloads: selector }),
  fc.record({ cidr }),
  fc.constant({ addressGroup: "g" }),
);
const entry = fc.record({
  protocol: fc.constantFrom("tcp", "udp", "icmp"),
  ports: fc.subarray(["22", "80-90", "0-65535", "443"], { maxLength: 2 }),
});
const rule = fc.record({
  peers: fc.array(peer, { minLength: 1, maxLength: 2 }),
  entries: fc.array(entry, { minLength: 1, maxLength: 2 }),
});
const mode = fc.constantFrom<ModeName[]>("enforced", "enforced", "enforced", "visibility");

/** Small, dense configurations: nested prefixes, overlapping ports and rules for most hosts. */
const dense: fc.Arbitrary<Configuration> = fc.record({
  rulesets: fc.uniqueArray(
    fc.record({
      name: fc.constantFrom("r1", "r2", "r3"),
      scope: selector,
      rules: fc.array(rule, { minLength: 1, maxLength: 2 }),
    }),
    { minLength: 1, selector: ({ name }) => name },
  ),
  services: fc.constant([]),
  addressGroups: fc.array(cidr, { maxLength: 2 }).map((cidrs) => [{ name: "g", cidrs }]),
  routes: fc.constant([]),
  inventory: fc
    .tuple(selector, mode, fc.constantFrom({}, { app: "a" }, { env: "b" }))
    .map(([of, is, labels]) => [{ name: "i", selector: of, mode: is, labels }]),
});

/** Pairs of configurations. Most differ in only one part, like a real change. */
const pairs = fc
  .tuple(
    fc.oneof(fc.tuple(configurations, configurations), fc.tuple(dense, dense)),
    fc.constantFrom<("all" | keyof Configuration)[]>(
      ...(["all", "rulesets", "inventory", "addressGroups"] as const),
    ),
  )
  .map(([[before, other], part]): [Configuration, Configuration] => [
    before,
    part === "all" ? other : { ...before, [part]: other[part] },
  ]);

const host = (id: string, enforced: boolean): WorkloadSpec => ({
  id,
  labels: { app: id },
  addresses: [id === "web" ? "10.0.0.1" : "10.0.0.2"],
  rows: [],
  outbounds: [],
  presence: "live",
  enforced,
});

const ESTATE = [host("web", true), host("db", true)];

const tree = (mode: "enforced" | "visibility", cidr?: string): Configuration => ({
  rulesets: [
    {
      name: "db",
      scope: { app: ["db"] },
      rules: [
        {
          peers: [{ workloads: { app: ["web"] } }, ...(cidr === undefined ? [] : [{ cidr }])],
          entries: [{ protocol: "tcp", ports: ["5432"] }],
        },
      ],
    },
  ],
  services: [],
  addressGroups: [],
  routes: [],
  inventory: [{ name: "db", workload: "db", mode }],
});

describe("connectionChanges", () => {
  it("reports a host as opened when the change takes it out of enforced mode", {
    tags: "core",
  }, () => {
    const { opens, closes } = connectionChanges(tree("enforced"), tree("visibility"), ESTATE);
    expect(closes).toEqual([]);
    expect(opens).toMatchObject([
      {
        called: ["db"],
        kind: "all-but",
        outside: true,
        connections: [
          {
            callers: { prefixes: [], addresses: ["10.0.0.1"] },
            ports: [{ protocol: Protocol.TCP, start: 5432, end: 5432 }],
          },
        ],
      },
    ]);
  });

  it("excludes workloads that were already allowed from what a new prefix opens", {
    tags: "core",
  }, () => {
    const after = tree("enforced", "10.0.0.0/8");
    expect(connectionChanges(tree("enforced"), after, ESTATE).opens).toMatchObject([
      {
        kind: "these",
        pairs: 1,
        connections: [
          {
            callers: {
              prefixes: [{ prefix: "10.0.0.0/8", without: [] }],
              whole: false,
              addresses: ["10.0.0.2"],
            },
          },
        ],
      },
    ]);
  });

  it("refuses a comparison that is too large, and reports the size and the limit", {
    tags: "core",
  }, () => {
    const size = 1 + Math.ceil(Math.sqrt(LIMITS.comparedClasses / 2));
    const prefixes = Array.from(
      { length: size },
      (_, at) => `10.${at >> 16}.${(at >> 8) & 255}.${at & 255}/32`,
    );
    const ruleset = tree("enforced").rulesets[0];
    const large = {
      ...tree("enforced"),
      rulesets: Array.from({ length: size }, () => ruleset ?? { name: "", scope: {}, rules: [] }),
      addressGroups: [{ name: "all", cidrs: prefixes }],
    };
    expect(() => connectionChanges(large, large, [])).toThrow(
      new RegExp(`${2 * size} rulesets is \\d+, but the limit is ${LIMITS.comparedClasses}`),
    );
  });

  it("agrees with explainConnection before and after the change for every connection", async () => {
    await fc.assert(
      fc.property(pairs, workloadLists, probes, ([before, after], workloads, list) => {
        const changes = connectionChanges(before, after, workloads);
        const ids = new Set(workloads.map(({ id }) => id));
        for (const probe of list) {
          if (ids.has(probe.to)) checkProbe(before, after, workloads, changes, probe);
        }
      }),
      { numRuns: 2_000 },
    );
  });

  it("names sets of workloads by selectors that match them exactly", async () => {
    await fc.assert(
      fc.property(pairs, workloadLists, ([before, after], workloads) => {
        const names = new SetNames(after, workloads);
        const estate = effectiveWorkloads(after, workloads);
        const { opens, closes } = connectionChanges(before, after, workloads);
        for (const { called, connections } of [...opens, ...closes]) {
          const { selector, members } = names.ofWorkloads(called);
          expect([...members].sort()).toEqual([...called].sort());
          const matched = estate.filter(
            ({ labels }) =>
              selector === "every" || (selector !== undefined && matches(selector, labels)),
          );
          if (selector !== undefined) {
            expect(matched.map(({ workload }) => workload.id).sort()).toEqual([...called].sort());
          }
          for (const { callers } of connections) {
            const name = names.ofAddresses(callers.addresses);
            if (name.selector === undefined || callers.addresses.length === 0) continue;
            const { selector: of, family } = name;
            const reached = estate
              .filter(({ workload }) => workload.presence !== "expired")
              .filter(({ labels }) => of === "every" || matches(of, labels))
              .flatMap(({ workload }) => workload.addresses)
              .filter((each) => family === undefined || each.includes(":") === (family === "IPv6"));
            expect([...new Set(reached)].sort()).toEqual([...callers.addresses].sort());
          }
        }
      }),
      { numRuns: 2_000 },
    );
  });
});
