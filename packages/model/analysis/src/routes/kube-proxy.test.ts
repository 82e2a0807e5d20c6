/** What a preview says about a route that takes over from kube-proxy. */
import {
  type ClusterServiceSpec,
  type Configuration,
  followedRoute,
  NAMESPACE_LABEL,
  type RouteSpec,
  type WorkloadSpec,
  ZONE_LABEL,
} from "@ringwall/policy";
import { describe, expect, it } from "vitest";
import { RouteModel } from "./route-model.ts";
import { routeEffect } from "./route-moves.ts";

const [OLD, NEW] = ["pay/legacy", "pay/new"];
const BASE = { addresses: [], rows: [], outbounds: [], presence: "live", enforced: false } as const;

function pod(id: string, last: number, service = "", host = "a"): WorkloadSpec {
  const row = { service, port: 80, ports: [80], portClasses: { 80: 2 }, weight: 1, metadata: {} };
  const labels = { [NAMESPACE_LABEL]: service ? "pay" : "shop", app: id };
  return { ...BASE, id, host, labels, addresses: [`10.0.0.${last}`], rows: service ? [row] : [] };
}

const WEB = pod("web", 1);
const NODES = ["a", "b"].map((id): WorkloadSpec => ({ ...BASE, id, labels: { [ZONE_LABEL]: id } }));
const FLEET = [WEB, ...NODES, pod("near", 2, NEW), pod("far", 3, NEW, "b")];
const NO_ROUTES = { rulesets: [], services: [], addressGroups: [], inventory: [], routes: [] };
const SLICES = [
  {
    name: "db",
    labels: {},
    ports: { "tcp/80": 5432 },
    endpoints: [{ address: "10.9.0.7" }, { address: "10.9.0.8", state: "draining" as const }],
  },
];

const authored = (split: RouteSpec["split"]): RouteSpec => ({
  name: "r",
  clusterIP: true,
  sources: [{ app: "web" }],
  destinations: [{ service: OLD }],
  split,
});
const port = { dialled: "tcp/80", backend: 80, object: "TCPRoute shop/r" };
const followed = (split: RouteSpec["split"]) =>
  followedRoute(
    "shop",
    OLD,
    split.map((each) => ({ ...each, port })),
  );

function tree(
  make: typeof authored,
  weights: readonly [number, number],
  legacy: Partial<ClusterServiceSpec>,
  fresh: Partial<ClusterServiceSpec> = {},
): Configuration {
  return {
    ...NO_ROUTES,
    routes: [
      make([OLD, NEW].map((service, at) => ({ weight: weights[at] ?? 0, tags: { service } }))),
    ],
    clusterServices: [
      { name: OLD, addresses: ["10.96.0.1"], ports: ["tcp/80"], ...legacy },
      { name: NEW, addresses: ["10.96.0.2"], ports: ["tcp/80"], ...fresh },
    ],
  };
}

const messages = (after: Configuration, fleet = FLEET) =>
  routeEffect(NO_ROUTES, after, fleet).routeWarnings.map(({ message }) => message);

function resolved(configuration: Configuration, fleet = FLEET) {
  const model = new RouteModel(configuration, fleet);
  const [web] = model.fleet;
  const route = web && model.routeOf(web, OLD);
  const endpoints = route?.cluster?.ports.flatMap((each) => each.endpoints) ?? [];
  return { route, shares: endpoints.map(({ workload, share }) => `${workload} ${share}`) };
}

describe.each([
  ["a TrafficRoute", authored],
  ["a followed route", followed],
])("%s", (_, make) => {
  const migration = tree(make, [99, 1], { slices: SLICES });

  it("starts from, and keeps, the addresses of a hand-written slice", () => {
    const { moves, routeWarnings } = routeEffect(NO_ROUTES, migration, FLEET);
    expect(moves).toMatchObject([
      { before: [{ share: 1 }], after: [{ share: 0.99 }, { share: 0.01 }] },
    ]);
    expect(routeWarnings).toEqual([]);
    const { route, shares } = resolved(migration);
    expect(shares).toEqual(["far 0.005", "near 0.005", "slice/db 0.99"]);
    expect(route?.excluded).toEqual([
      { workload: "slice/db", address: "10.9.0.8", reason: "draining" },
    ]);
  });

  it("warns if the caller's rules, or those of the address's workload, deny a slice's address", () => {
    const inventory = ["web", "bank"].map((name) => ({
      name,
      workload: name,
      mode: "enforced" as const,
    }));
    const peers = [{ workloads: { app: ["near", "far"] } }];
    const outbound = [{ peers, entries: [{ protocol: "tcp", ports: ["80"] }] }];
    const rulesets = [{ name: "web", scope: { app: ["web"] }, outbound }];
    const denial = "the rules deny slice/db, so 99 % of the calls to tcp/80 fail";
    expect(messages({ ...migration, inventory, rulesets })).toEqual([denial]);
    const bank = { ...BASE, id: "bank", labels: {}, addresses: ["10.9.0.7"] };
    expect(messages({ ...migration, inventory }, [...FLEET, bank])).toEqual([denial]);
  });

  it("says that calls stay with kube-proxy while slices are unread", () => {
    const unread = tree(make, [99, 1], { unknownSlices: "unread" });
    expect(messages(unread)).toEqual([
      expect.stringContaining("the EndpointSlices of pay/legacy are not read"),
      "calls to tcp/80 stay with kube-proxy",
    ]);
    expect(resolved(unread).shares).toEqual([]);
    expect(routeEffect(NO_ROUTES, unread, FLEET).moves).toEqual([]);
  });

  it("warns if the Service selects a version with no share", () => {
    expect(messages(tree(make, [0, 1], {}), [...FLEET, pod("old", 4, OLD)])).toEqual([
      expect.stringMatching(/selects endpoints with no share.*: old$/),
    ]);
  });

  it("shows the near endpoints, and warns where it cannot prefer them", () => {
    const zoned = tree(make, [0, 1], {}, { prefers: "zone" });
    expect([resolved(zoned).shares, messages(zoned)]).toEqual([["near 1"], []]);
    expect(messages(zoned, [...FLEET, pod("lost", 4, NEW, "c")])).toEqual([
      expect.stringContaining("ignores trafficDistribution for pay/new"),
    ]);
    expect(messages(tree(make, [0, 1], { hasTopologyHints: true }))).toEqual([
      expect.stringContaining("ignores the topology-mode or hints of pay/legacy"),
    ]);
  });
});

it("prefers only the zone in a followed route, and warns of that", () => {
  const sibling = { ...BASE, id: "a2", labels: { [ZONE_LABEL]: "a" } };
  const fleet = [...FLEET, sibling, pod("next", 4, NEW, "a2")];
  const outcome = (make: typeof authored) => {
    const configuration = tree(make, [0, 1], {}, { prefers: "node" });
    return [...resolved(configuration, fleet).shares, ...messages(configuration, fleet)];
  };
  expect(outcome(authored)).toEqual(["near 1"]);
  expect(outcome(followed)).toEqual([
    "near 0.5",
    "next 0.5",
    expect.stringContaining("ignores PreferSameNode for pay/new"),
  ]);
});

it("says that an empty route refuses calls, unless the node's agent is too old for that", () => {
  const [empty, old] = [tree(authored, [0, 1], {}), pod("old", 4, OLD)];
  expect(messages(empty, [WEB, old])).toEqual([
    "the route has no endpoint, so calls to tcp/80 are refused; kube-proxy would send them to endpoints with no share",
  ]);
  expect(messages(empty, [WEB, old, { ...BASE, id: "a", labels: {}, hasOldAgent: true }])).toEqual([
    "the route has no endpoint, so calls stay with kube-proxy",
    expect.stringMatching(/no share.*: old$/),
  ]);
});
