import type { Configuration, SplitSpec, TrafficRouteSpec, WorkloadSpec } from "@ringwall/policy";
import { Protocol } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { routeEffect } from "./route-moves.ts";

const PAY = "shop/payments";

const host = (
  id: string,
  service: string,
  metadata: Record<string, string>,
  port = 80,
): WorkloadSpec => ({
  id,
  labels: { name: id },
  addresses: [`10.0.${id.length}.${id.charCodeAt(0) + Number(id.at(-1))}`],
  rows: [{ service, port, ports: [port], portClasses: { [port]: 1 }, weight: 1, metadata }],
  outbounds: service === PAY ? [] : [PAY],
  presence: "live",
  enforced: false,
});

const ESTATE = [
  host("cart-1", "shop/cart", {}),
  host("web-1", "shop/web", {}),
  host("pay-1", PAY, { version: "v1" }),
  host("pay-2", PAY, { version: "v2" }),
];

const tree = (...split: readonly (readonly [string, number])[]): Configuration => ({
  rulesets: [],
  services: [],
  addressGroups: [],
  inventory: [],
  routes: [
    {
      name: "canary",
      sources: [{ service: "shop/cart" }],
      destinations: [{ service: PAY }],
      split: split.map(
        ([version, weight]): SplitSpec => ({ weight, tags: { service: PAY, version } }),
      ),
    },
  ],
});

const routeMoves = (...args: Parameters<typeof routeEffect>) => routeEffect(...args).moves;
const warnings = (...args: Parameters<typeof routeEffect>) =>
  routeEffect(...args).routeWarnings.map(({ callers, kind }) => `${callers} ${kind}`);

/** Returns the estate with another `pay-2`. */
const withCanary = (canary: WorkloadSpec) => [...ESTATE.slice(0, 3), canary];

describe("the warnings of a preview", () => {
  const [stable, canary] = [tree(["v1", 1]), tree(["v1", 9], ["v2", 1])];
  const moved = host("pay-2", PAY, { version: "v2" }, 90);

  it("are none for a sound canary", () => {
    expect(warnings(stable, canary, ESTATE)).toEqual([]);
  });

  it("name a version on another port, and a port that loses its endpoints", () => {
    expect(warnings(stable, canary, withCanary(moved))).toEqual([
      "cart-1 port-unserved",
      "cart-1 port-unserved",
    ]);
    expect(warnings(stable, tree(["v2", 1]), withCanary(moved))).toEqual(["cart-1 port-lost"]);
  });

  it("ignore a version's own port behind a mapped one", () => {
    const servicePorts = [{ protocol: Protocol.TCP, servicePort: 80, port: 90 }];
    const mapped = withCanary({
      ...moved,
      rows: moved.rows.map((row) => ({ ...row, servicePorts })),
    });
    expect(routeEffect(stable, canary, mapped)).toEqual(routeEffect(stable, canary, ESTATE));
  });

  it("name an endpoint that only an enforced host denies", () => {
    const inventory = [{ name: "e", workload: "pay-2", mode: "enforced" } as const];
    const [before, after] = [
      { ...stable, inventory },
      { ...canary, inventory },
    ];
    expect(routeEffect(before, after, ESTATE).routeWarnings).toContainEqual({
      service: PAY,
      callers: ["cart-1"],
      kind: "denied",
      message: "the rules deny pay-2, so 10 % of the calls to tcp/80 fail",
    });
  });

  it("name an empty route, and the callers that * misses", () => {
    expect(warnings(stable, tree(["v3", 1]), ESTATE)).toEqual(["cart-1 empty"]);
    const job = { ...host("job-1", "shop/job", {}), rows: [] };
    const everybody = {
      ...stable,
      routes: stable.routes.map((route) => ({ ...route, sources: [{ service: "*" }] })),
    };
    expect(warnings(stable, everybody, [...ESTATE, job])).toEqual(["job-1 caller-unmatched"]);
  });
});

describe("the moves of a preview", () => {
  it("reports the affected callers and their traffic shares before and after", () => {
    expect(routeMoves(tree(["v1", 1]), tree(["v1", 9], ["v2", 1]), ESTATE)).toEqual([
      {
        service: PAY,
        callers: ["cart-1"],
        before: [{ tags: { version: "v1" }, share: 1 }],
        after: [
          { tags: { version: "v1" }, share: 0.9 },
          { tags: { version: "v2" }, share: 0.1 },
        ],
      },
    ]);
    expect(routeMoves(tree(["v1", 9], ["v2", 1]), tree(["v1", 90], ["v2", 10]), ESTATE)).toEqual(
      [],
    );
  });

  it("reports a zero share for a canary version without endpoints", () => {
    const [move] = routeMoves(tree(["v1", 1]), tree(["v1", 9], ["v3", 1]), ESTATE);
    expect(move?.after).toEqual([
      { tags: { version: "v1" }, share: 1 },
      { tags: { version: "v3" }, share: 0 },
    ]);
  });
});

describe("the preview of a route with clusterIP", () => {
  const pod = (spec: WorkloadSpec): WorkloadSpec => ({
    ...spec,
    host: "node",
    outbounds: [],
    labels: { ...spec.labels, "kubernetes.io/namespace": "shop" },
  });
  const PODS = ESTATE.map(pod);
  const SERVICE = { name: PAY, addresses: ["10.96.0.7"], ports: ["tcp/80"] };
  const canary = tree(["v1", 9], ["v2", 1]);
  const before = { ...canary, routes: [] };
  const after = (service: object | undefined): Configuration => ({
    ...canary,
    routes: canary.routes.map((route) => ({ ...route, clusterIP: true })),
    clusterServices: service ? [{ ...SERVICE, ...service }] : [],
  });

  it("moves only the matching pods' calls, starting from kube-proxy's shares", () => {
    expect(routeMoves(before, after({}), PODS)).toMatchObject([{ callers: ["cart-1"] }]);
    expect(warnings(before, after({}), PODS)).toEqual([]);
  });

  it("warns that kube-proxy does not refuse calls", () => {
    const routes = after({}).routes.map((route) => ({ ...route, refuseFailing: true }));
    expect(routeEffect(after({}), { ...after({}), routes }, PODS).routeWarnings).toMatchObject([
      { message: expect.stringContaining("kube-proxy sends calls to any ready pod") },
    ]);
  });

  it.each([
    [undefined, "the cluster has no Service shop/payments"],
    [{ addresses: [] }, "the Service is headless"],
    [{ essential: "ringwall" }, "could lock Ringwall out"],
    [{ hasSessionAffinity: true }, "ignores the Service's sessionAffinity"],
    [{ hasLocalTrafficPolicy: true }, "ignores the Service's internalTrafficPolicy: Local"],
    [{ ports: ["tcp/80", "tcp/81"] }, "calls to tcp/81 stay with kube-proxy"],
    [{ addresses: ["10.96.0.7", "fd96::7"] }, "calls to fd96::7 stay with kube-proxy"],
  ])("warns of the Service %j", (service, message) => {
    expect(routeEffect(before, after(service), PODS).routeWarnings).toMatchObject([
      { callers: ["cart-1"], message: expect.stringContaining(message) },
    ]);
  });
});

describe("the preview of a route that fails over", () => {
  const stable = tree(["v1", 1]);
  const having = (options: Partial<TrafficRouteSpec>, ...fallbacks: string[]): Configuration => ({
    ...stable,
    routes: stable.routes.map((route) => ({
      ...route,
      split: [
        ...route.split,
        ...fallbacks.map((version) => ({
          weight: 0,
          fallback: true,
          tags: { service: PAY, version },
        })),
      ],
      ...options,
    })),
  });
  const backed = having({}, "v2");
  const messages = (...args: Parameters<typeof routeEffect>) =>
    routeEffect(...args).routeWarnings.map(({ message }) => message);
  const standby = (more: Partial<WorkloadSpec>, port = 80) =>
    withCanary({ ...host("pay-2", PAY, { version: "v2" }, port), ...more });
  const failing = (id: string) =>
    ESTATE.map((spec) => (spec.id === id ? { ...spec, passing: [] } : spec));

  it("shows a new fallback and a new order of fallbacks, and warns of no sound one", () => {
    expect(routeMoves(stable, backed, ESTATE)).toMatchObject([
      { after: [{ share: 1 }, { tags: { version: "v2" }, share: 0, fallback: true }] },
    ]);
    expect(messages(stable, backed, failing("pay-2"))).toEqual([]);
    expect(routeMoves(having({}, "v2", "v3"), having({}, "v3", "v2"), ESTATE)).toHaveLength(1);
  });

  it("names a standby that the rules deny, although it gets no calls", () => {
    const inventory = [{ name: "closed", workload: "pay-2", mode: "enforced" as const }];
    const refusing = having({
      refuseFailing: true,
      split: [{ weight: 1, tags: { service: PAY } }],
    });
    for (const route of [backed, refusing]) {
      expect(messages(route, { ...route, inventory }, failing("pay-2"))).toContain(
        "the rules deny pay-2, so after a failover, calls to tcp/80 fail",
      );
    }
  });

  it("names a fallback that lacks a port, unless it maps the port", () => {
    expect(messages(stable, backed, standby({ passing: [] }, 90))).toContainEqual(
      expect.stringContaining("the fallback to version=v2 cannot take over tcp/80"),
    );
    const servicePorts = [{ protocol: Protocol.TCP, servicePort: 80, port: 90 }];
    const rows = host("pay-2", PAY, { version: "v2" }, 90).rows.map((row) => ({
      ...row,
      servicePorts,
    }));
    expect(routeEffect(stable, backed, standby({ rows }))).toEqual(
      routeEffect(stable, backed, ESTATE),
    );
    const refusing = having({ refuseFailing: true }, "v2");
    expect(messages(stable, refusing, standby({ rows, passing: [] }))).toEqual([]);
  });

  it("names a fallback without endpoints, one in use, and refused calls", () => {
    expect(warnings(stable, having({}, "v3"), ESTATE)).toEqual(["cart-1 fallback-empty"]);
    expect(warnings(stable, backed, failing("pay-1"))).toEqual(["cart-1 on-fallback"]);
    expect(messages(stable, having({ refuseFailing: true }), failing("pay-1"))).toEqual([
      "every endpoint for tcp/80 is failing or expired, so calls are refused",
    ]);
  });

  it("says whose connections a change resets", () => {
    const split = [{ weight: 1, tags: { service: PAY, version: "v2" } }];
    expect(messages(stable, having({ resetConnections: true }), ESTATE)).toEqual([]);
    expect(messages(stable, having({ resetConnections: true, split }), ESTATE)).toEqual([
      "open connections to pay-1 are reset",
    ]);
  });
});
