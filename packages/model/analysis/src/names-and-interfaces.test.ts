import { create } from "@bufbuild/protobuf";
import { matchesDomain, matchesInterface } from "@ringwall/addresses";
import type {
  Configuration,
  ConnectionTestSpec,
  PeerSpec,
  RuleSpec,
  RulesetSpec,
} from "@ringwall/policy";
import { containsCidr, containsTraffic } from "@ringwall/policy";
import {
  AgentState,
  encodeReason,
  Protocol,
  StatusReason,
  WorkloadRecordSchema,
  WorkloadStatusSchema,
} from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { failedTests } from "./connection-tests/failed-tests.ts";
import { surelyPassesTests } from "./connection-tests/passes-tests.ts";
import { closingWorkloads, connectionChanges } from "./connections/connection-changes.ts";
import { connectionMatrix } from "./connections/connection-matrix.ts";
import { Reachability } from "./connections/reachability.ts";
import type { KnownConditions } from "./explain/connection-paths.ts";
import { connectionVerdict } from "./fleet/connection-verdict.ts";
import { FleetModel } from "./fleet/fleet-model.ts";
import { shadowedRules } from "./shadowing/shadowed-rules.ts";

const RECORDS = [
  { id: "web", labels: { role: "web" }, addresses: ["10.0.0.1"] },
  { id: "db", labels: { role: "db" }, addresses: ["10.0.0.2"] },
  { id: "vm", labels: { role: "db" }, addresses: ["10.0.0.3"], host: "db" },
].map((each) => create(WorkloadRecordSchema, { ...each, leased: true, enforced: true }));

function fleetWith(ofWeb: { state?: AgentState; detail?: string } = {}): FleetModel {
  const synced = {
    state: AgentState.SYNCED,
    session: 1n,
    ackedVersion: 1n,
    facts: { always_accept: "", always_send: "" },
  };
  return new FleetModel(
    RECORDS,
    RECORDS.map(({ id }) =>
      create(WorkloadStatusSchema, { workload: id, ...synced, ...(id === "web" && ofWeb) }),
    ),
  );
}

const FLEET = fleetWith();
const WEB = { workloads: { role: ["web"] } };
const API = "api.example.com";
const PUBLIC = "203.0.113.0/24";

const rule = (peer: PeerSpec, more: Partial<RuleSpec> = {}): RuleSpec => ({
  peers: [peer],
  entries: [{ protocol: "tcp", ports: ["443"] }],
  ...more,
});
const deny = (cidr: string) => rule({ cidr }, { action: "deny" });
const through = (...interfaces: string[]) => rule(WEB, { interfaces });
const into = (...rules: RuleSpec[]): RulesetSpec => ({
  name: "in",
  scope: { role: ["db"] },
  rules,
});
const out = (...outbound: RuleSpec[]): RulesetSpec => ({
  name: "out",
  scope: WEB.workloads,
  outbound,
});
const admin = (ruleset: RulesetSpec): RulesetSpec => ({
  ...ruleset,
  name: `admin-${ruleset.name}`,
  tier: "admin",
});
const tree = (...rulesets: RulesetSpec[]): Configuration => ({
  rulesets,
  services: [],
  addressGroups: [],
  routes: [],
  inventory: [],
});
const TO_API = out(rule({ domain: API }));

function explain(
  configuration: Configuration,
  to: string,
  more: KnownConditions & { port?: number } = {},
  fleet = FLEET,
) {
  return connectionVerdict(configuration, fleet, {
    from: "web",
    to,
    protocol: Protocol.TCP,
    port: 443,
    ...more,
  });
}

/** Returns which of the two assertions about 443/tcp hold, as a commit checks them. */
function holding(configuration: Configuration, to: ConnectionTestSpec["to"]): string[] {
  return ["allowed", "denied"].filter((list) => {
    const tested = {
      ...configuration,
      connectionTests: [{ name: "t", tests: [{ from: WEB, to, [list]: ["443/tcp"] }] }],
    };
    return (
      surelyPassesTests(tested, FLEET.workloads) ||
      failedTests(tested, FLEET.workloads).length === 0
    );
  });
}

describe("a rule with interfaces", () => {
  const configuration = tree(admin(into(through("wg0"))), into(through("tun*")));

  it("allows a connection through those interfaces only", () => {
    expect(explain(configuration, "db")).toMatchObject({
      allowed: true,
      interfaces: ["tun*", "wg0"],
    });
    expect(explain(configuration, "db", { interface: "tun7" }).allowed).toBe(true);
    expect(explain(configuration, "db", { interface: "eth0" })).toMatchObject({
      allowed: false,
      nearest: { misses: [{ check: "interface" }] },
    });
    expect(holding(configuration, { workload: "db" })).toEqual(["allowed"]);
  });

  it("does not limit what another rule allows", () => {
    expect(explain(tree(admin(into(through("wg0"))), into(rule(WEB))), "db")).not.toHaveProperty(
      "interfaces",
    );
  });

  it("matches nothing for a guest that has the labels of a host", () => {
    expect(explain(configuration, "vm", { interface: "wg0" }).allowed).toBe(false);
    expect(holding(configuration, { workload: "vm" })).toEqual(["denied"]);
    const reach = new Reachability(configuration, FLEET.workloads);
    expect(connectionMatrix(reach, [[0]], [[1], [2]])).toMatchObject([
      [{ pairs: 1, ports: [{ interfaces: ["tun*", "wg0"] }] }, { pairs: 0 }],
    ]);
    expect(reach.rulesInto([1, 2]).map(({ called }) => called)).toEqual([[1], [1]]);
  });

  it("is an exception to what enforcement closes", () => {
    const workloads = FLEET.workloads.map((each) => ({ ...each, enforced: false }));
    const inventory = [{ name: "db", workload: "db", mode: "enforced" } as const];
    expect(
      connectionChanges(configuration, { ...configuration, inventory }, workloads).closes,
    ).toMatchObject([{ kind: "all-but", connections: [{ interfaces: ["tun*", "wg0"] }] }]);
  });
});

describe("a domain name", () => {
  it.each<[string, RulesetSpec[], string, string[], string[]]>([
    ["its own rule", [TO_API], "allowed", [], ["allowed"]],
    ["a wildcard", [out(rule({ domain: "*.Example.com." }))], "allowed", [], ["allowed"]],
    [
      "a rule for its subdomains",
      [out(rule({ domain: `*.${API}` }))],
      "denied",
      ["domain"],
      ["denied"],
    ],
    ["no outbound rules", [], "allowed", [], ["allowed"]],
    [
      "an earlier deny of a prefix",
      [admin(out(deny(PUBLIC))), TO_API],
      "allowed",
      ["name-address"],
      ["allowed"],
    ],
    [
      "an earlier deny of everything",
      [admin(out(deny("0.0.0.0/0"))), TO_API],
      "denied",
      [],
      ["denied"],
    ],
    [
      "an allowed private prefix",
      [out(rule({ cidr: "10.0.0.0/8" }))],
      "denied",
      ["name-address"],
      ["denied"],
    ],
    ["an allowed public prefix", [out(rule({ cidr: PUBLIC }))], "in doubt", ["name-address"], []],
    [
      "a rule for the internet",
      [out(rule({ cidr: "0.0.0.0/0", except: ["10.0.0.0/8"] }))],
      "allowed",
      ["name-address"],
      ["allowed"],
    ],
  ])("gets its verdict under %s", (_title, rulesets, verdict, kinds, assertions) => {
    const { allowed, mayPass, gaps } = explain(tree(...rulesets), "API.example.com.");
    expect({ allowed, mayPass: mayPass === true }).toEqual({
      allowed: verdict === "allowed",
      mayPass: verdict === "in doubt",
    });
    expect(gaps.map(({ kind }) => kind)).toEqual(kinds);
    expect(holding(tree(...rulesets), { domain: API })).toEqual(assertions);
  });

  it("puts the denial of a public address in doubt, unless a deny rule comes first", () => {
    expect(explain(tree(TO_API), PUBLIC)).toMatchObject({
      allowed: false,
      mayPass: true,
      gaps: [{ kind: "domain" }],
    });
    expect(holding(tree(TO_API), { cidr: PUBLIC })).toEqual([]);
    expect(holding(tree(TO_API), { outside: true })).toEqual([]);
    const guarded = tree(admin(out(deny(PUBLIC))), TO_API);
    expect(explain(guarded, PUBLIC).gaps).toEqual([]);
    expect(holding(guarded, { cidr: PUBLIC })).toEqual(["denied"]);
  });

  it("is mentioned only for destinations that it could open", () => {
    expect(explain(tree(TO_API, into(rule(WEB))), "db").gaps).toMatchObject([{ kind: "domain" }]);
    expect(explain(tree(TO_API), "db").gaps).toEqual([]);
    expect(explain(tree(TO_API), "169.254.0.7").gaps).toEqual([]);
  });

  it("fails a test that denies a wildcard around it", () => {
    expect(holding(tree(TO_API), { domain: "*.example.com" })).toEqual([]);
  });

  it("has a gap while the agent learns no names", () => {
    const fleet = fleetWith({
      state: AgentState.DEGRADED,
      ...encodeReason(StatusReason.NAMES_NOT_LEARNED, "no resolver"),
    });
    expect(explain(tree(TO_API), API, {}, fleet).gaps).toMatchObject([
      { kind: "names-not-learned" },
    ]);
    expect(explain(tree(out(rule({ cidr: "0.0.0.0/0" }))), API, {}, fleet).gaps).toEqual([]);
  });
});

it.each<[string, RulesetSpec, RulesetSpec, number]>([
  ["a rule with interfaces shadows nothing", into(through("wg0")), into(rule(WEB)), 0],
  ["a plain rule shadows one with interfaces", into(rule(WEB)), into(through("wg0")), 1],
  ["a wildcard shadows a name in it", out(rule({ domain: "*.example.com" })), TO_API, 1],
  ["a name does not shadow a wildcard", TO_API, out(rule({ domain: "*.example.com" })), 0],
  [
    "a prefix does not shadow a rule that also has a name",
    out(deny(PUBLIC)),
    out(rule({}, { peers: [{ cidr: PUBLIC }, { domain: API }] })),
    0,
  ],
])("%s", (_title, earlier, later, count) => {
  expect(shadowedRules(tree(admin(earlier), later))).toHaveLength(count);
});

describe("a plan", { timeout: 180_000 }, () => {
  const entries = fc
    .subarray(["80", "443"], { minLength: 1 })
    .map((ports) => [{ protocol: "tcp", ports }]);
  const listOf = (...rules: RuleSpec[]) =>
    fc.array(
      fc.tuple(fc.constantFrom(...rules), entries).map(([each, entries]) => ({ ...each, entries })),
      { maxLength: 3 },
    );
  const inbound = [rule(WEB), through("wg0"), through("wg*"), through("wg0", "tun0")];
  const outbound = [
    WEB,
    { cidr: "10.0.0.0/8" },
    { cidr: PUBLIC },
    { domain: API },
    { domain: "*.example.com" },
    { domain: "*.com" },
  ].map((peer) => rule(peer));
  const trees = fc
    .tuple(
      listOf(...inbound),
      listOf(...inbound, deny("10.0.0.0/8")),
      listOf(...outbound),
      listOf(...outbound, deny(PUBLIC)),
      fc.boolean(),
    )
    .map(([a, b, c, d, hasOutbound]) =>
      tree(into(...a), admin(into(...b)), ...(hasOutbound ? [out(...c), admin(out(...d))] : [])),
    );
  const limits = (
    matches: typeof matchesDomain,
    name: string,
    only?: readonly string[],
    except?: readonly string[],
  ) =>
    (only?.some((each) => matches(each, name)) ?? true) &&
    !except?.some((each) => matches(each, name));

  it("lists a connection exactly if explain changes for its interface", async () => {
    const probes = fc.tuple(fc.constantFrom("db", "vm"), fc.constantFrom(80, 443));
    await fc.assert(
      fc.property(trees, trees, probes, (before, after, [to, port]) => {
        const { opens, closes } = connectionChanges(before, after, FLEET.workloads);
        for (const name of ["eth0", "wg0", "wg1", "tun0"]) {
          const [was, is] = [before, after].map(
            (each) => explain(each, to, { port, interface: name, names: [] }).allowed,
          );
          const listed = [opens, closes].map(
            (changes) =>
              changes
                .flatMap(({ called, connections }) => (called.includes(to) ? connections : []))
                .filter(
                  (set) =>
                    containsTraffic(set.ports, Protocol.TCP, port) &&
                    limits(matchesInterface, name, set.interfaces, set.exceptInterfaces),
                ).length,
          );
          expect(listed, name).toEqual([Number(is && !was), Number(was && !is)]);
        }
      }),
    );
  });

  it("lists a connection exactly if explain changes for its name", async () => {
    const probes = fc.tuple(
      fc.constantFrom("203.0.113.9", "198.51.100.9"),
      fc.constantFrom(80, 443),
    );
    await fc.assert(
      fc.property(trees, trees, probes, (before, after, [to, port]) => {
        const { opens = [], closes = [] } =
          connectionChanges(before, after, FLEET.workloads).outbound ?? {};
        const holds = (prefix: string) => containsCidr(prefix, to);
        for (const name of [API, "www.example.com", "example.com", "example.org"]) {
          const [was, is] = [before, after].map(
            (each) => explain(each, to, { port, names: [name] }).allowed,
          );
          const listed = [opens, closes].map(
            (changes) =>
              changes.filter(
                ({ ports, destinations, domains, exceptDomains }) =>
                  containsTraffic(ports, Protocol.TCP, port) &&
                  destinations.some(
                    ({ prefix, without }) => holds(prefix) && !without.some(holds),
                  ) &&
                  limits(matchesDomain, name, domains, exceptDomains),
              ).length,
          );
          expect(listed, name).toEqual([Number(is && !was), Number(was && !is)]);
        }
      }),
    );
  });

  it("checks the flows of workloads that lose an interface or a name", () => {
    const [before, after] = [tree(into(through("wg0")), TO_API), tree(into(through("wg1")), out())];
    expect(closingWorkloads(before, after, FLEET.workloads)).toEqual({
      inbound: ["db"],
      outbound: ["web"],
    });
  });
});
