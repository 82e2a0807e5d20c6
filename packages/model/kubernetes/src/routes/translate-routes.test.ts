import { describe, expect, it } from "vitest";
import type { Json } from "../workloads/json.ts";
import { readService } from "../workloads/service.ts";
import { ROUTE_BUDGETS, type RouteBudgets } from "./route-budgets.ts";
import type { RouteKind } from "./route-kinds.ts";
import { RouteObjects } from "./route-objects.ts";
import { routeProblems } from "./route-problems.ts";
import { wantedParents } from "./route-status.ts";
import { CONTROLLER_NAME } from "./status-entries.ts";
import { translateRoutes } from "./translate-routes.ts";

const PORTS = [
  { name: "web", port: 80 },
  { name: "admin", port: 81 },
  { name: "stats", port: 90, protocol: "UDP" },
];

function metadata(path: string) {
  const [namespace, name] = path.split("/");
  return { namespace, name };
}

function service(path: string, spec: object = {}): Json {
  const defaults = { clusterIP: "10.96.0.1", selector: { app: "a" }, ports: PORTS };
  return { kind: "Service", metadata: metadata(path), spec: { ...defaults, ...spec } };
}

const SERVICES = new Map(
  [
    ...["pay/api", "pay/stable", "pay/canary", "shop/api", "shop/mock"].map((each) =>
      service(each),
    ),
    service("pay/headless", { clusterIP: "None" }),
    service("pay/mapped", { clusterIP: "None", ports: [{ port: 80, targetPort: 8080 }] }),
    service("pay/named", { clusterIP: "None", ports: [{ port: 80, targetPort: "web" }] }),
    service("pay/near", { trafficDistribution: "PreferSameNode" }),
    service("pay/sticky", { sessionAffinity: "ClientIP", internalTrafficPolicy: "Local" }),
    {
      ...service("pay/hinted"),
      metadata: {
        ...metadata("pay/hinted"),
        annotations: { "service.kubernetes.io/topology-mode": "Auto" },
      },
    },
    service("pay/alias", { type: "ExternalName", clusterIP: undefined }),
    service("default/kubernetes"),
    service("default/own"),
  ]
    .flatMap((each) => readService(each) ?? [])
    .map((each) => [each.routing.name, each]),
);

const parent = (name: string, more: object = {}) => ({ group: "", kind: "Service", name, ...more });
const WEB = parent("api", { port: 80 });
const STABLE = { name: "stable", port: 80 };

function route(path: string, parentRefs: object[], backendRefs: object[] = [STABLE], day = 1) {
  const creationTimestamp = `2026-01-0${day}T00:00:00Z`;
  return {
    kind: "TCPRoute",
    metadata: { ...metadata(path), creationTimestamp, generation: 3 },
    spec: { parentRefs, rules: [{ backendRefs }] },
  };
}

function grant(from: object = {}, to: object = {}): Json {
  return {
    kind: "ReferenceGrant",
    metadata: metadata("shop/grant"),
    spec: {
      from: [{ group: "gateway.networking.k8s.io", kind: "TCPRoute", namespace: "pay", ...from }],
      to: [{ group: "", kind: "Service", ...to }],
    },
  };
}

function httpRouteDefinition(parentFields: string[]) {
  const items = { properties: Object.fromEntries(parentFields.map((name) => [name, {}])) };
  const openAPIV3Schema = { properties: { spec: { properties: { parentRefs: { items } } } } };
  return {
    kind: "CustomResourceDefinition",
    spec: { versions: [{ schema: { openAPIV3Schema } }] },
  };
}

const FOLLOWED = ["HTTPRoute", "TCPRoute", "UDPRoute"] as const;

function translate(
  objects: Json[],
  budgets: Partial<RouteBudgets> = {},
  followed: readonly RouteKind[] = FOLLOWED,
) {
  const services = { service: (name: string) => SERVICES.get(name), endpointCount: () => 10 };
  const result = translateRoutes({ objects, services, followed }, { ...ROUTE_BUDGETS, ...budgets });
  return {
    ...result,
    shares: result.routes.flatMap(({ split }) =>
      split.map(({ weight, tags, port }) => {
        const target = port?.invalid ? "refused" : `${tags.service}:${port?.backend}`;
        return `${port?.dialled} ${weight} ${target}`;
      }),
    ),
    reasons: result.verdicts.flatMap(({ parents }) =>
      parents.map(({ rejected, unresolved }) => (rejected ?? unresolved)?.reason ?? "ok"),
    ),
  };
}

describe("translateRoutes", () => {
  it("makes a producer route for all pods, with a default weight of 1", () => {
    const backends = [STABLE, { name: "canary", port: 81, weight: 0 }];
    const port = { dialled: "tcp/80", object: "TCPRoute pay/r" };
    expect(translate([route("pay/r", [WEB], backends)]).routes).toEqual([
      {
        namespace: "pay",
        name: "service:api",
        sources: [{ "kubernetes.io/namespace": "*" }],
        destinations: [{ service: "pay/api" }],
        split: [
          { weight: 1, tags: { service: "pay/stable" }, port: { ...port, backend: 80 } },
          { weight: 0, tags: { service: "pay/canary" }, port: { ...port, backend: 81 } },
        ],
        clusterIP: true,
        followed: true,
      },
    ]);
  });

  it.each<[object, string[], string]>([
    [parent("api"), ["tcp/80", "tcp/81"], "ok"],
    [parent("api", { group: "core", namespace: "pay", port: 81 }), ["tcp/81"], "ok"],
    [parent("api", { sectionName: "admin" }), ["tcp/81"], "ok"],
    [parent("api", { sectionName: "admin", port: 80 }), [], "NoMatchingParent"],
    [parent("api", { port: 90 }), [], "NoMatchingParent"],
    [parent("*"), [], "NoMatchingParent"],
    [parent("headless"), [], "UnsupportedValue"],
    [parent("alias"), [], "UnsupportedValue"],
    [parent("kubernetes", { namespace: "default" }), [], "UnsupportedValue"],
    [parent("api", { port: "80" }), [], "UnsupportedValue"],
    [parent("api", { namespace: "*" }), [], "UnsupportedValue"],
    [parent("api", { hostname: "a" }), [], "UnsupportedValue"],
  ])("attaches the parent %j to %j: %s", (ref, ports, reason) => {
    const { shares, reasons } = translate([route("pay/r", [ref])]);
    expect(shares).toEqual(ports.map((port) => `${port} 1 pay/stable:80`));
    expect(reasons).toEqual([reason]);
  });

  it("attaches a UDPRoute to UDP ports only", () => {
    const udp = { ...route("pay/r", [parent("api")], [{ ...STABLE, port: 90 }]), kind: "UDPRoute" };
    expect(translate([udp]).shares).toEqual(["udp/90 1 pay/stable:90"]);
  });

  it("ignores Gateways, and points out a Service without its group", () => {
    const { routes, reasons, verdicts } = translate([
      route("pay/edge", [{ name: "api" }]),
      route("pay/typo", [{ kind: "Service", name: "api" }]),
    ]);
    expect([routes, reasons]).toEqual([[], []]);
    expect(routeProblems(verdicts).map((each) => each.route.name)).toEqual(["typo"]);
  });

  it("judges each parent by itself, and shares an overlapping port once", () => {
    const parents = [WEB, { name: "edge" }, parent("api", { sectionName: "web" }), parent("gone")];
    const { shares, reasons } = translate([route("pay/r", parents)]);
    expect(shares).toEqual(["tcp/80 1 pay/stable:80"]);
    expect(reasons).toEqual(["ok", "ok", "NoMatchingParent"]);
  });

  it.each<[object, string]>([
    [{ name: "gone" }, "BackendNotFound"],
    [{ port: 99 }, "BackendNotFound"],
    [{ port: undefined }, "BackendNotFound"],
    [{ port: 90 }, "UnsupportedProtocol"],
    [{ kind: "Bucket" }, "InvalidKind"],
    [{ group: "example.com" }, "InvalidKind"],
    [{ name: "alias" }, "InvalidKind"],
    [{ name: "mapped" }, "InvalidKind"],
    [{ name: "named" }, "InvalidKind"],
    [{ namespace: "shop", name: "mock" }, "RefNotPermitted"],
    [{ namespace: "shop", name: "gone" }, "RefNotPermitted"],
  ])("keeps and refuses the share of the backend %j: %s", (fields, reason) => {
    const backends = [STABLE, { ...STABLE, weight: 4, ...fields }];
    const { shares, reasons } = translate([route("pay/r", [WEB], backends)]);
    expect(shares).toEqual(["tcp/80 1 pay/stable:80", "tcp/80 4 refused"]);
    expect(reasons).toEqual([reason]);
  });

  it("refuses a protected backend, and all calls of a route without backends", () => {
    const own = route(
      "default/r",
      [parent("own", { port: 80 })],
      [{ name: "kubernetes", port: 80 }],
    );
    const { shares, reasons } = translate([own, route("pay/r", [WEB], [])]);
    expect(shares).toEqual(["tcp/80 1 refused", "tcp/80 0 refused"]);
    expect(reasons).toEqual(["RefNotPermitted", "BackendNotFound"]);
  });

  it.each([
    ["api", "near"],
    ["near", "stable"],
  ])("warns that a route from %s to %s prefers only the zone", (from, to) => {
    const object = route("pay/r", [parent(from, { port: 80 })], [{ name: to, port: 80 }]);
    const { reasons, verdicts } = translate([object]);
    expect(reasons).toEqual(["ok"]);
    expect(routeProblems(verdicts).map(({ message }) => message)).toEqual([
      "accepted: PreferSameNode of pay/near counts as PreferSameZone",
    ]);
  });

  it("names every ignored setting of the parent and of the backends", () => {
    const backends = ["hinted", "near"].map((name) => ({ name, port: 80 }));
    const { verdicts } = translate([route("pay/r", [parent("sticky", { port: 80 })], backends)]);
    expect(verdicts[0]?.parents[0]?.ignored?.message.split("; ")).toEqual([
      "sessionAffinity of pay/sticky is ignored",
      "internalTrafficPolicy: Local of pay/sticky is ignored",
      "topology-mode of pay/hinted is ignored",
      "PreferSameNode of pay/near counts as PreferSameZone",
    ]);
  });

  it("says that calls fail if all weights are 0", () => {
    const { verdicts } = translate([route("pay/r", [WEB], [{ ...STABLE, weight: 0 }])]);
    expect(routeProblems(verdicts).map(({ message }) => message)).toEqual([
      "calls fail: all weights are 0, so every call is refused",
    ]);
  });

  it("counts each parent towards a namespace's budget, before it looks up any", () => {
    const many = route("pay/many", [parent("stable"), parent("canary")], [STABLE], 2);
    const { reasons, verdicts } = translate([route("pay/r", [WEB]), many], { parents: 2 });
    expect(reasons).toEqual(["ok", "OverBudget", "OverBudget"]);
    expect(verdicts[1]?.parents[0]?.isResolved).toBe(false);
  });

  it("adds up the weights of a repeated backend, which may be headless", () => {
    const backend = { name: "headless", port: 80, weight: 2 };
    const { shares } = translate([route("pay/r", [WEB], [backend, backend])]);
    expect(shares).toEqual(["tcp/80 4 pay/headless:80"]);
  });

  it.each<object>([
    { rules: [{ backendRefs: [{ ...STABLE, weight: -1 }] }] },
    { rules: [{ backendRefs: [{ ...STABLE, filters: [] }] }] },
    { rules: [{ backendRefs: [STABLE], matches: [] }] },
    { rules: [{ backendRefs: [STABLE] }, { backendRefs: [STABLE] }] },
    { hostnames: ["a"] },
  ])("does not accept a spec with %j", (fields) => {
    const object = route("pay/r", [WEB]);
    const { routes, reasons } = translate([{ ...object, spec: { ...object.spec, ...fields } }]);
    expect([routes, reasons]).toEqual([[], ["UnsupportedValue"]]);
  });

  it.each<[Json, string]>([
    [grant(), "ok"],
    [grant({}, { name: "mock" }), "ok"],
    [grant({}, { name: "api" }), "RefNotPermitted"],
    [grant({}, { name: "" }), "RefNotPermitted"],
    [grant({}, { kind: "Secret" }), "RefNotPermitted"],
    [grant({}, { port: 81 }), "RefNotPermitted"],
    [grant({ kind: "UDPRoute" }), "RefNotPermitted"],
    [grant({ namespace: "other" }), "RefNotPermitted"],
    [{ ...grant(), metadata: metadata("pay/grant") }, "RefNotPermitted"],
  ])("follows ReferenceGrant %#", (object, reason) => {
    const backends = [{ namespace: "shop", name: "mock", port: 80 }];
    expect(translate([object, route("pay/r", [WEB], backends)]).reasons).toEqual([reason]);
  });

  it("limits a consumer route to its namespace, where only the parent needs no grant", () => {
    const backends = ["api", "canary"].map((name) => ({ namespace: "pay", name, port: 80 }));
    const consumer = route("shop/r", [{ ...WEB, namespace: "pay" }], backends);
    const { routes, shares, reasons } = translate([consumer, route("pay/r", [WEB], [STABLE], 2)]);
    expect(routes.map(({ sources }) => Object.values(sources[0] ?? {}))).toEqual([["shop"], ["*"]]);
    expect(shares).toEqual(["tcp/80 1 pay/api:80", "tcp/80 1 refused", "tcp/80 1 pay/stable:80"]);
    expect(reasons).toEqual(["RefNotPermitted", "ok"]);
  });

  it("gives each port to the oldest route, and then to the first by name", () => {
    const canary = [{ name: "canary", port: 80 }];
    const objects = [
      route("pay/z", [WEB], [STABLE], 1),
      route("pay/a", [parent("api")], canary, 2),
      route("pay/b", [parent("api")], [STABLE], 2),
    ];
    const { shares, reasons, verdicts } = translate(objects);
    expect(shares).toEqual(["tcp/80 1 pay/stable:80", "tcp/81 1 pay/canary:80"]);
    expect(reasons).toEqual(["ok", "ok", "Conflicted"]);
    expect(routeProblems(verdicts).map(({ message }) => message)).toEqual([
      "partly accepted: TCPRoute pay/z goes first for tcp/80 of pay/api",
      "not accepted: TCPRoute pay/z goes first for tcp/80 of pay/api",
    ]);
    expect(translate(objects.toReversed()).shares).toEqual(shares);
  });
});

describe("an HTTPRoute", () => {
  const EVERY_PATH = { path: { type: "PathPrefix", value: "/" } };
  const ADMIN = { path: { type: "PathPrefix", value: "/admin" } };
  const rule = (fields: object = {}) => ({ backendRefs: [STABLE], ...fields });
  const http = (spec: object = {}, day = 1) => ({
    ...route("pay/h", [], [], day),
    kind: "HTTPRoute",
    spec: { parentRefs: [WEB], rules: [rule()], ...spec },
  });
  const OTHER = { backendRefs: [{ name: "canary", port: 80 }] };

  it.each<object>([
    {},
    { rules: [rule({ name: "all", matches: [EVERY_PATH], filters: [] })] },
    { rules: [rule({ matches: [{}, { path: { value: "/" }, headers: [], method: null }] })] },
    { rules: [rule({ matches: [ADMIN, EVERY_PATH] })] },
    { rules: [rule({ timeouts: {} })] },
    { rules: [rule({ timeouts: { request: "", backendRequest: "0s" } })] },
    { rules: [{ backendRefs: [{ ...STABLE, filters: [] }] }] },
    { rules: [rule(), OTHER] },
    { hostnames: ["pay.example.com"] },
    { hostnames: ["pay.example.com"], parentRefs: [{ name: "edge" }, WEB] },
  ])("is translated as a TCPRoute is, with %j", (spec) => {
    expect(translate([http(spec)])).toMatchObject({
      shares: ["tcp/80 1 pay/stable:80"],
      reasons: ["ok"],
    });
  });

  it.each<[object, string]>([
    [{ rules: [rule({ matches: [ADMIN] })] }, "matches"],
    [{ rules: [rule({ matches: [{ path: { type: "Exact", value: "/" } }] })] }, "matches"],
    [{ rules: [rule({ matches: [{ ...EVERY_PATH, method: "GET" }] })] }, "matches"],
    [{ rules: [rule({ matches: [{ queryParams: [{ name: "a", value: "b" }] }] })] }, "matches"],
    [
      { rules: [rule(), { ...OTHER, matches: [{ headers: [{ name: "a", value: "b" }] }] }] },
      "matches",
    ],
    [{ rules: [rule(), { ...OTHER, matches: [ADMIN, EVERY_PATH] }] }, "matches"],
    [{ rules: [rule({ filters: [{ type: "RequestMirror" }] })] }, "filters"],
    [{ rules: [{ backendRefs: [{ ...STABLE, filters: [{ type: "URLRewrite" }] }] }] }, "filters"],
    [{ rules: [rule({ timeouts: { request: "10s" } })] }, "timeouts"],
    [{ rules: [rule({ retry: { attempts: 3 } })] }, "retry"],
    [{ rules: [rule({ sessionPersistence: {} })] }, "sessionPersistence"],
    [{ rules: [{ matches: [EVERY_PATH] }] }, "no backendRefs"],
    [{ rules: undefined }, "no backendRefs"],
  ])("leaves the calls to kube-proxy with %j", (spec, reason) => {
    const { routes, verdicts } = translate([http(spec)]);
    expect(routes).toEqual([]);
    expect(verdicts[0]?.parents[0]?.rejected?.message).toContain(reason);
  });

  it("goes before an older TCPRoute, and needs a grant for its own kind", () => {
    const backendRefs = [{ namespace: "shop", name: "mock", port: 80 }];
    const objects = [route("pay/a", [WEB]), http({ rules: [{ backendRefs }] }, 2)];
    expect(translate([...objects, grant()]).reasons).toEqual(["RefNotPermitted", "Conflicted"]);
    expect(translate([...objects, grant({ kind: "HTTPRoute" })]).shares).toEqual([
      "tcp/80 1 shop/mock:80",
    ]);
  });

  describe("with CRDs that drop a parent's port", () => {
    const cluster = (parentFields: string[], ...routes: object[]) => {
      const objects = new RouteObjects();
      for (const each of [httpRouteDefinition(parentFields), ...routes]) objects.put(each);
      return translate([...objects.inputs]);
    };
    const [OLD, NEW] = [["name"], ["name", "port"]];
    const pruned = http({ parentRefs: [parent("api")] });

    it("is refused, also in a preview, unless it names its port", () => {
      expect(cluster(OLD, pruned)).toMatchObject({ shares: [], reasons: ["PortDropped"] });
      expect(cluster(OLD, http()).reasons).toEqual(["PortDropped"]);
      const named = http({ parentRefs: [parent("api", { sectionName: "web" })] });
      expect(cluster(OLD, named).shares).toEqual(["tcp/80 1 pay/stable:80"]);
      expect(cluster(OLD, route("pay/r", [WEB])).reasons).toEqual(["ok"]);
      expect(cluster(NEW, pruned).shares).toHaveLength(2);
    });

    it("stays refused after newer CRDs are installed, until it is written again", () => {
      const parents = cluster(OLD, pruned).verdicts.flatMap(
        (verdict) => wantedParents(pruned, verdict, new Date()) ?? [],
      );
      expect(cluster(NEW, { ...pruned, status: { parents } }).reasons).toEqual(["PortDropped"]);
      const metadata = { ...pruned.metadata, generation: 4 };
      expect(cluster(NEW, { ...http(), metadata, status: { parents } }).reasons).toEqual(["ok"]);
    });
  });

  it("takes neither a port nor a budget from a TCPRoute unless it is followed", () => {
    const tcp = route("pay/z", [WEB], OTHER.backendRefs, 2);
    for (const [object, followed, reason] of [
      [http(), ["TCPRoute"], "httpRoutesByConnection"],
      [http({ rules: [rule({ matches: [ADMIN] })] }), FOLLOWED, "by connection, not by request"],
      [{ ...http(), kind: "GRPCRoute" }, FOLLOWED, "gRPC"],
    ] as const) {
      const { shares, verdicts } = translate([object, tcp], { parents: 1 }, followed);
      expect(shares).toEqual(["tcp/80 1 pay/canary:80"]);
      expect(routeProblems(verdicts).map(({ message }) => message)).toEqual([
        expect.stringContaining(reason),
      ]);
    }
  });

  it("is left to a mesh that has written its status, unless it is followed", () => {
    const objects = new RouteObjects();
    const reasonsWith = (parentRef: object, followed: readonly RouteKind[]) => {
      objects.put({
        ...http(),
        status: { parents: [{ controllerName: "example.com/mesh", parentRef }] },
      });
      return translate([...objects.inputs], {}, followed).reasons;
    };
    expect(reasonsWith(WEB, ["TCPRoute"])).toEqual([]);
    expect(reasonsWith(WEB, FOLLOWED)).toEqual(["ok"]);
    expect(reasonsWith({ kind: "Gateway", name: "edge" }, ["TCPRoute"])).toEqual([
      "UnsupportedValue",
    ]);
  });
});

describe("the budgets of routes", () => {
  const objects = [
    route("pay/a", [WEB], [STABLE], 1),
    route("pay/b", [parent("api", { port: 81 })], [STABLE], 2),
    route("shop/c", [WEB], [{ name: "mock", port: 80 }], 3),
  ];

  it.each<Partial<RouteBudgets>>([
    { parents: 1 },
    { namespace: { shares: 1, endpoints: 100 } },
    { namespace: { shares: 100, endpoints: 19 } },
    { cluster: { shares: 2, endpoints: 100 } },
    { cluster: { shares: 100, endpoints: 29 } },
  ])("reject only the newest route of the namespace that uses the most: %j", (budgets) => {
    const { shares, reasons } = translate(objects, budgets);
    expect(reasons.sort()).toEqual(["OverBudget", "ok", "ok"]);
    expect(shares).toEqual(["tcp/80 1 pay/stable:80", "tcp/80 1 shop/mock:80"]);
  });

  it("list one problem of each namespace before the second of any", () => {
    const late = route("shop/d", [parent("gone")], [STABLE], 4);
    const broken = ["a", "b", "c"].map((name) => route(`pay/${name}`, [parent("gone")]));
    const problems = routeProblems(translate([...broken, late], { parents: 2 }).verdicts);
    expect(problems.map((each) => each.route.name)).toEqual(["a", "d", "b", "c"]);
  });

  it("let no consumer route displace a producer route", () => {
    const consumer = route(
      "default/c",
      [{ ...WEB, namespace: "pay" }],
      [{ name: "own", port: 80 }],
    );
    const { reasons } = translate([consumer, ...objects], {
      cluster: { shares: 3, endpoints: 30 },
    });
    expect(reasons).toEqual(["ok", "ok", "ok", "ok"]);
  });

  it("do not put a newer route in force in place of one that is too large", () => {
    const both = [route("pay/a", [parent("api")]), route("pay/b", [WEB], [STABLE], 2)];
    const { routes, reasons } = translate(both, { namespace: { shares: 1, endpoints: 100 } });
    expect([routes, reasons]).toEqual([[], ["OverBudget", "Conflicted"]]);
  });
});

describe("wantedParents", () => {
  const other = { controllerName: "example.com/edge", parentRef: { name: "edge" }, conditions: [] };
  const statusOf = (object: Json, parents: unknown, day: number) =>
    translate([object]).verdicts.map((verdict) =>
      wantedParents({ status: { parents } }, verdict, new Date(Date.UTC(2026, 1, day))),
    )[0];
  const first = statusOf(route("pay/r", [WEB]), [other], 1);

  it("keeps other controllers' entries, and asks for no write without a difference", () => {
    const conditions = ["Accepted", "ResolvedRefs", "BackendsReachable"].map((reason) => ({
      type: reason === "BackendsReachable" ? `ringwall.io/${reason}` : reason,
      status: "True",
      reason,
      observedGeneration: 3,
    }));
    expect(first).toMatchObject([
      other,
      { parentRef: WEB, controllerName: CONTROLLER_NAME, conditions },
    ]);
    expect(statusOf(route("pay/r", [WEB]), first?.toReversed(), 2)).toBeUndefined();
  });

  it("changes the time of a condition only with its status", () => {
    expect(statusOf(route("pay/r", [WEB], [{ name: "gone" }]), first, 2)?.[1]).toMatchObject({
      conditions: [
        { status: "True", lastTransitionTime: "2026-02-01T00:00:00Z" },
        { status: "False", lastTransitionTime: "2026-02-02T00:00:00Z" },
        { status: "False", lastTransitionTime: "2026-02-02T00:00:00Z" },
      ],
    });
  });

  it("removes the entry of a former parent, and never exceeds 32 entries", () => {
    expect(statusOf(route("pay/r", [{ name: "edge" }]), first, 2)).toEqual([other]);
    expect(statusOf(route("pay/r", [WEB]), Array(32).fill(other), 2)).toBeUndefined();
  });
});
