/** A route that takes over a ClusterIP never does worse than kube-proxy. */
import {
  type ClusterServiceSpec,
  NAMESPACE_LABEL,
  type RouteSpec,
  type WorkloadSpec,
  ZONE_LABEL,
} from "@ringwall/policy";
import { describe, expect, it } from "vitest";
import { renderPolicies } from "../testing/render-policies.ts";

const [PAY, OLD] = ["pay/payments", "pay/legacy"];
const BASE = { addresses: [], rows: [], outbounds: [], presence: "live", enforced: false } as const;
const NODES: WorkloadSpec[] = ["a1", "a2", "b1", "c1"].map((id) => ({
  ...BASE,
  id,
  labels: { [ZONE_LABEL]: id.slice(0, 1) },
}));

function pod(last: number, version: string, host = "a1", isTerminating = false): WorkloadSpec {
  const row = { service: PAY, port: 80, ports: [80], portClasses: { 80: 1 }, weight: 1_024 };
  return {
    ...BASE,
    id: `pod-${last}`,
    host,
    labels: { [NAMESPACE_LABEL]: "pay", version },
    addresses: [`10.0.0.${last}`],
    rows: [{ ...row, metadata: {}, ...(isTerminating && { isTerminating }) }],
    presence: isTerminating ? "draining" : "live",
  };
}

function service(name: string, more: Partial<ClusterServiceSpec> = {}): ClusterServiceSpec {
  return { name, addresses: [`10.96.0.${name.length}`], ports: ["tcp/80"], ...more };
}

function route(destination: string, split: RouteSpec["split"]): RouteSpec {
  const sources = [{ app: "web" }];
  return { name: "r", clusterIP: true, sources, destinations: [{ service: destination }], split };
}

const versions = (v1: number, v2: number) =>
  route(PAY, [
    { weight: v1, tags: { service: PAY, version: "v1" } },
    { weight: v2, tags: { service: PAY, version: "v2" } },
  ]);

/** Returns the last byte of each split's addresses for a caller on `host`, and the ports taken over. */
function rendered(
  spec: RouteSpec,
  clusterServices: readonly ClusterServiceSpec[],
  workloads: readonly WorkloadSpec[],
  host = "a1",
) {
  const labels = { [NAMESPACE_LABEL]: "pay", app: "web" };
  const caller = { ...BASE, id: "web", host, labels, outbounds: spec.clusterIP ? [] : [OLD] };
  const lists = { rulesets: [], services: [], addressGroups: [], inventory: [] };
  const configuration = { ...lists, routes: [spec], clusterServices };
  const policy = renderPolicies(configuration, [...NODES, ...workloads, caller]).get("web");
  const { splits = [], clusterService } = policy?.outboundRoutes[0] ?? {};
  return {
    splits: splits.map(({ endpoints, port }) =>
      port && endpoints.length === 0
        ? "refused"
        : endpoints.map((each) => /(\d+):/.exec(each)?.[1]).join(),
    ),
    ports: clusterService?.ports ?? [],
  };
}

const migration = route(OLD, [
  { weight: 99, tags: { service: OLD } },
  { weight: 1, tags: { service: PAY } },
]);
const followed: RouteSpec = {
  ...migration,
  followed: true,
  split: migration.split.map((split) => ({
    ...split,
    port: { dialled: "tcp/80", backend: 80, object: "TCPRoute pay/r" },
  })),
};

describe.each([
  ["a TrafficRoute", migration],
  ["a followed route", followed],
])("%s", (_, spec) => {
  it("uses the ready addresses of a hand-written slice", () => {
    const endpoints = [
      { address: "10.9.0.7" },
      { address: "10.9.0.8", state: "draining" as const },
    ];
    const slices = [{ name: "db", labels: { service: PAY }, ports: { "tcp/80": 5432 }, endpoints }];
    const services = [service(OLD, { slices }), service(PAY)];
    expect(rendered(spec, services, [pod(1, "v1")]).splits).toEqual(["7", "1"]);
    const byName = { ...migration, clusterIP: false };
    expect(rendered(byName, services, [pod(1, "v1")]).splits).toEqual(["", "1"]);
  });

  it("leaves a port to kube-proxy while a split's slices are unknown", () => {
    const services = [service(OLD, { unknownSlices: "unread" }), service(PAY)];
    expect(rendered(spec, services, [pod(1, "v1")]).ports).toEqual([]);
  });

  it("uses a terminating pod until a ready one replaces it", () => {
    const [services, old] = [[service(OLD), service(PAY)], pod(1, "v1", "a1", true)];
    expect(rendered(spec, services, [old]).splits[1]).toBe("1");
    expect(rendered(spec, services, [old, pod(2, "v1")]).splits[1]).toBe("2");
  });

  it.each([
    // A followed route prefers only the zone.
    ["node", "a1", spec === followed ? "1,2" : "1"],
    ["node", "a2", "1,2"],
    ["node", "c1", "1,2,3"],
    ["zone", "a1", "1,2"],
    ["zone", "b1", "3"],
  ] as const)("prefers the same %s for a caller on %s", (prefers, host, expected) => {
    const a3 = { ...BASE, id: "a3", labels: { [ZONE_LABEL]: "a" } };
    const pods = [a3, pod(1, "v1", "a1"), pod(2, "v1", "a3"), pod(3, "v1", "b1")];
    for (const services of [
      [service(OLD), service(PAY, { prefers })],
      [service(OLD, { prefers }), service(PAY)],
    ])
      expect(rendered(spec, services, pods, host).splits[1]).toBe(expected);
  });
});

it("keeps a version's share while its pods terminate, or are far away", () => {
  const near = [service(PAY, { prefers: "node" })];
  for (const v1 of [pod(1, "v1", "a1", true), pod(1, "v1", "b1")])
    expect(rendered(versions(99, 1), near, [v1, pod(2, "v2")]).splits).toEqual(["1", "2"]);
});

describe("a route without endpoints", () => {
  const splitsWith = (...workloads: WorkloadSpec[]) =>
    rendered(versions(100, 0), [service(PAY)], workloads).splits;

  it("refuses the calls that kube-proxy would give to a version with the weight 0", () => {
    expect(splitsWith(pod(2, "v2"))).toEqual(["", "refused"]);
  });

  it("refuses nothing if kube-proxy has no endpoint either, or the agent is too old", () => {
    expect(splitsWith()).toEqual([""]);
    expect(splitsWith(pod(2, "v2"), { ...BASE, id: "a1", labels: {}, hasOldAgent: true })).toEqual([
      "",
    ]);
  });
});
