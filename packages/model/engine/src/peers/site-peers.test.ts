import type { Configuration, RulesetSpec, WorkloadSpec } from "@ringwall/policy";
import { expect, it } from "vitest";
import { Engine } from "../engine.ts";
import { flush, renderPolicies } from "../testing/render-policies.ts";

const host = (id: string, address: string): WorkloadSpec => ({
  id,
  labels: { role: "host" },
  addresses: [address],
  rows: [],
  outbounds: [],
  presence: "live",
  enforced: true,
});

const guest = (role: string, on: string, address: string, mayBeRouted = false): WorkloadSpec => ({
  ...host(`${role}-${on}`, address),
  labels: { role },
  host: on,
  local: { addresses: [address], mayBeRouted, publishedPorts: [] },
});

const HOSTS = [host("a", "10.0.0.1"), host("b", "10.0.0.2"), host("c", "10.0.0.3")];
const API = {
  name: "api",
  peers: [{ workloads: { role: ["api"] } }],
  entries: [{ protocol: "tcp" }],
};

function configure(lists: Partial<RulesetSpec>): Configuration {
  const rulesets = [{ name: "all", scope: { role: ["host", "db"] }, ...lists }];
  return { rulesets, services: [], addressGroups: [], routes: [], inventory: [] };
}

/** Returns the ids of the workloads whose policy names an address. */
function naming(address: string, lists: Partial<RulesetSpec>, guests: WorkloadSpec[]): string[] {
  return [...renderPolicies(configure(lists), [...HOSTS, ...guests])]
    .filter(([, { inboundRules, orderedRules }]) =>
      [...inboundRules, ...orderedRules.map(({ match }) => match)].some((rule) =>
        rule?.peerCidrs.includes(`${address}/32`),
      ),
    )
    .map(([id]) => id)
    .sort();
}

/** `web-a` and `api-b` have the same address. */
const equalPools = (mayBeRouted: boolean) => [
  guest("web", "a", "172.18.0.2", mayBeRouted),
  guest("db", "a", "172.18.0.3", mayBeRouted),
  guest("api", "b", "172.18.0.2", mayBeRouted),
  guest("db", "b", "172.18.0.3", mayBeRouted),
];

it.each([true, false])(
  "admits a local address only on its own host (from a file: %s)",
  (isListed) => {
    expect(naming("172.18.0.2", { rules: [API] }, equalPools(isListed))).toEqual(["b", "db-b"]);
  },
);

it.each<Partial<RulesetSpec>>([
  { tier: "admin", rules: [{ ...API, action: "deny" }] },
  { tier: "admin", rules: [{ ...API, action: "pass" }] },
  { tier: "admin", outbound: [{ ...API, action: "deny" }] },
  { outbound: [API] },
])("keeps a listed guest in other rules on hosts that do not use its address: %j", (lists) => {
  expect(naming("172.18.0.2", lists, equalPools(true))).toEqual(["b", "c", "db-b"]);
  expect(naming("172.18.0.2", lists, equalPools(false))).toEqual(["b", "db-b"]);
});

it("gives a local guest no access through another host's guest that is not known to be local", () => {
  const { local: _, ...api } = guest("api", "b", "172.18.0.2");
  const guests = [guest("web", "a", "172.18.0.2"), guest("db", "a", "172.18.0.3"), api];
  expect(naming("172.18.0.2", { rules: [API] }, guests)).toEqual(["b", "c"]);
});

it("changes only one host's policies when its container moves to another address", () => {
  const engine = new Engine();
  flush(engine, [
    { kind: "configuration", configuration: configure({ rules: [API] }) },
    ...[...HOSTS, ...equalPools(false)].map(
      (workload) => ({ kind: "workload", workload }) as const,
    ),
  ]);
  const { heads } = flush(engine, [
    { kind: "workload", workload: guest("api", "b", "172.18.0.9") },
  ]);
  expect([...heads.keys()].sort()).toEqual(["b", "db-b"]);
});

it("matches a host at its private bridge only in the outbound rules of its own guests", () => {
  const peers = [{ workloads: { role: ["api"] } }];
  const bridges = { bridgeAddresses: ["172.18.0.1", "10.88.0.1"], routedBridges: ["10.88.0.1"] };
  const addresses = ["10.0.0.4", ...bridges.bridgeAddresses];
  const docker = { ...host("d", ""), labels: { role: "api" }, addresses, ...bridges };
  const fleet = [docker, { ...host("db-d", "10.88.0.2"), labels: { role: "db" }, host: "d" }];
  expect(naming("172.18.0.1", { rules: [API] }, fleet)).toEqual([]);
  expect(naming("10.88.0.1", { rules: [API] }, fleet)).toEqual(["a", "b", "c", "db-d"]);
  for (const action of ["allow", "deny"] as const) {
    const outbound = [{ ...API, peers, action }];
    expect(naming("172.18.0.1", { tier: "admin", outbound }, fleet)).toEqual(["db-d"]);
  }
});

it("hides another host's guest in a host's private subnet, also from its denials", () => {
  const { local: _, ...api } = guest("api", "b", "192.168.122.2");
  const hypervisor = { ...host("d", "10.0.0.4"), privateSubnets: ["192.168.122.0/24"] };
  for (const action of ["allow", "deny"] as const) {
    const lists = { tier: "admin", rules: [{ ...API, action }] } as const;
    expect(naming("192.168.122.2", lists, [api, hypervisor])).toEqual(["a", "b", "c"]);
  }
});
