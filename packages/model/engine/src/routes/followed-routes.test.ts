import { create } from "@bufbuild/protobuf";
import {
  type ClusterServiceSpec,
  type Configuration,
  followedRoute,
  LIMITS,
  NAMESPACE_LABEL,
  NODE_LABEL,
  type RouteSpec,
  type WorkloadSpec,
  workloadSpec,
  ZONE_LABEL,
} from "@ringwall/policy";
import { nodeRoutes, schemaLevelOf, withNodeRoutes } from "@ringwall/rendered";
import { PortClass, Protocol, WorkloadRecordSchema } from "@ringwall/wire";
import { expect, it, onTestFinished, vi } from "vitest";
import { Bodies } from "../bodies/bodies.ts";
import { Engine } from "../engine.ts";
import { flush, renderPolicies } from "../testing/render-policies.ts";
import { RouteDecisions } from "./decisions.ts";

const PAYMENTS = "pay/payments";

/** A pod that serves 80 and 8080, and whose Service leads port 80 to `targetPort`. */
function pod(id: string, service = "", address = "10.0.0.1", targetPort = 8080): WorkloadSpec {
  const portClasses = { 80: PortClass.TCP, 8080: PortClass.TCP };
  return workloadSpec(
    create(WorkloadRecordSchema, {
      id,
      host: "node",
      labels: { [NAMESPACE_LABEL]: "shop", app: id },
      addresses: [address],
      ...(service !== "" && {
        rows: [{ service, port: 80, ports: [80, 8080], portClasses, weight: 1 }],
        clusterPorts: [{ service, protocol: Protocol.TCP, port: 80, targetPort }],
      }),
    }),
  );
}

function routeTo(service: string, weights: Record<string, number>): RouteSpec {
  const port = { dialled: "tcp/443", backend: 80, object: "TCPRoute pay/canary" };
  const split = Object.entries(weights).map(([backend, weight]) => ({
    weight,
    tags: { service: backend },
    port,
  }));
  return followedRoute(service.split("/")[0] ?? "", service, split);
}

function configured(...routes: RouteSpec[]): Configuration {
  const clusterServices = routes.map(({ destinations }, at) => ({
    name: destinations[0]?.service ?? "",
    addresses: [`10.96.0.${at + 1}`],
    ports: ["tcp/443", "tcp/9000"],
  }));
  return { rulesets: [], services: [], addressGroups: [], inventory: [], routes, clusterServices };
}

const asChange = (workload: WorkloadSpec) => ({ kind: "workload", workload }) as const;

function engineWith(configuration: Configuration, workloads: readonly WorkloadSpec[]) {
  const engine = new Engine();
  const { heads } = flush(engine, [
    { kind: "configuration", configuration },
    ...workloads.map(asChange),
  ]);
  return { engine, heads };
}

const CANARY = configured(routeTo(PAYMENTS, { "pay/stable": 99, "pay/canary": 1 }));

it("leads a backend port to each pod's target port, and keeps a share without endpoints", () => {
  const fleet = [
    pod("client"),
    pod("ambiguous", "pay/stable", "10.0.1.1"),
    pod("identical", "pay/stable", "10.0.1.2", 80),
    pod("undeclared", "pay/stable", "10.0.1.3", 9090),
    pod("lacks-named-port", "pay/stable", "10.0.1.4", 0),
  ];
  const endpoints = ["tcp/10.0.1.1:8080@443", "tcp/10.0.1.2:80@443", "tcp/10.0.1.3:9090@443"];
  expect(renderPolicies(CANARY, fleet).get("client")?.outboundRoutes).toMatchObject([
    {
      virtualAddressV4: "",
      clusterService: { addresses: ["10.96.0.1"], ports: ["tcp/443"] },
      splits: [
        { port: "tcp/443", weight: 1, endpoints: [] },
        { port: "tcp/443", weight: 99, endpoints },
      ],
    },
  ]);
});

it("reports a tenant's refused share apart from the empty routes, which are critical", () => {
  const { routes } = engineWith(CANARY, [pod("client")]).engine;
  expect(routes).toMatchObject({ refusedShares: [PAYMENTS], empty: [], refusing: [] });
});

it("reports a backend whose slices are unknown, until they are read", () => {
  const backend = { name: "pay/stable", addresses: [], ports: [] };
  const having = (...more: ClusterServiceSpec[]) => ({
    ...CANARY,
    clusterServices: [...(CANARY.clusterServices ?? []), ...more],
  });
  const { engine } = engineWith(having({ ...backend, unknownSlices: "unread" }), [pod("client")]);
  expect(engine.routes.unknownSlices).toEqual([backend.name]);
  flush(engine, [{ kind: "configuration", configuration: having(backend) }]);
  expect(engine.routes.unknownSlices).toEqual([]);
});

it("gives the pods of a node no followed route while its agent is too old", () => {
  const node: WorkloadSpec = { ...pod("node"), labels: {} };
  const old: WorkloadSpec = { ...node, hasOldAgent: true };
  expect(schemaLevelOf(renderPolicies(CANARY, [pod("client"), old]).get("client"))).toBe(1);
  expect(schemaLevelOf(renderPolicies(CANARY, [pod("client"), node]).get("client"))).toBe(6);
  const { engine } = engineWith(CANARY, [pod("client"), old]);
  expect(engine.routes.oldNodes).toEqual(["node"]);
  expect([...flush(engine, [asChange(node)]).heads.keys()]).toEqual(["client"]);
  expect(engine.routes.oldNodes).toEqual([]);
});

it("leaves out the largest namespace's routes instead of refusing a policy", () => {
  for (const [name, value] of [
    ["followedEndpoints", 5],
    ["policyBytes", 10],
  ] as const) {
    const spy = vi.spyOn(LIMITS, name, "get").mockReturnValue(value as never); // The limits' types are literals.
    onTestFinished(() => spy.mockRestore());
  }
  const configuration = configured(
    routeTo("big/api", { "big/api": 1 }),
    routeTo(PAYMENTS, { [PAYMENTS]: 1 }),
  );
  const big = [1, 2, 3].map((at) => pod(`big-${at}`, "big/api", `10.0.2.${at}`));
  const fleet = [pod("client"), pod("payments", PAYMENTS), ...big];
  const routes = renderPolicies(configuration, fleet).get("client")?.outboundRoutes;
  expect(routes?.map(({ outbound }) => outbound)).toEqual([PAYMENTS]);
  const { engine, heads } = engineWith(configuration, fleet);
  expect(engine.routes.oversized).toEqual(["big/api"]);
  const smaller = flush(engine, [{ kind: "removal", id: "big-3" }]);
  expect(smaller.heads.get("client")).not.toEqual(heads.get("client"));
  expect(engine.routes.oversized).toEqual([]);
});

it("selects and renders a producer route once for all pods", () => {
  const pods = Array.from({ length: 50 }, (_, at) => pod(`client-${at}`));
  const { engine } = engineWith(CANARY, pods);
  const hold = vi.spyOn(RouteDecisions.prototype, "hold");
  onTestFinished(() => hold.mockRestore());
  const configuration = configured(routeTo(PAYMENTS, { "pay/stable": 50, "pay/canary": 50 }));
  const { heads } = flush(engine, [{ kind: "configuration", configuration }]);
  flush(engine, [asChange(pod("later"))]);
  expect([heads.size, new Set(heads.values()).size, hold.mock.calls.length]).toEqual([50, 1, 1]);
  expect(engine.sizes().classes).toBe(1);
  flush(engine, [{ kind: "configuration", configuration: configured() }]);
  flush(engine);
  expect(engine.sizes().endpointSets).toBe(0);
});

it("gives the pods of a zone one policy, even if a tenant's Service prefers their nodes", () => {
  const backend = { name: "pay/stable", addresses: [], ports: [], prefers: "node" as const };
  const clusterServices = [...(CANARY.clusterServices ?? []), backend];
  const fleet = ["a1", "a2", "b1"].flatMap((host, at) => [
    { ...pod(host), labels: { [ZONE_LABEL]: host.slice(0, 1) } },
    { ...pod(`stable-${host}`, "pay/stable", `10.0.1.${at}`), host },
  ]);
  const hold = vi.spyOn(RouteDecisions.prototype, "hold");
  onTestFinished(() => hold.mockRestore());
  const { heads } = engineWith({ ...CANARY, clusterServices }, fleet);
  expect(heads.get("stable-a1")).toEqual(heads.get("stable-a2"));
  expect(heads.get("stable-a1")).not.toEqual(heads.get("stable-b1"));
  expect(hold).toHaveBeenCalledTimes(2);
});

const nodeWith = (labels: Record<string, string>) =>
  workloadSpec(create(WorkloadRecordSchema, { id: "node", labels, takesNodeRoutes: true }));
const NODE = nodeWith({ [NODE_LABEL]: "true" });

it("renders only the node again if its policy holds a route that changes", () => {
  const stable = pod("stable", "pay/stable", "10.0.1.1");
  const { engine } = engineWith(CANARY, [NODE, pod("client"), stable]);
  const render = vi.spyOn(Bodies.prototype, "render");
  onTestFinished(() => render.mockRestore());
  const moved = flush(engine, [asChange({ ...stable, addresses: ["10.0.1.2"] })]);
  expect([[...moved.heads.keys()], render.mock.calls.length]).toEqual([["node"], 1]);
  const configuration = configured(routeTo(PAYMENTS, { "pay/stable": 50, "pay/canary": 50 }));
  expect([...flush(engine, [{ kind: "configuration", configuration }]).heads.keys()]).toEqual([
    "node",
  ]);
});

it("tells no other host the cluster's endpoints, whatever its agent says", () => {
  const policies = renderPolicies(CANARY, [nodeWith({}), pod("client")]);
  expect(policies.get("node")?.outboundRoutes).toEqual([]);
  expect(schemaLevelOf(policies.get("client"))).toBe(6);
});

it("gives a pod a route itself that its node's policy has no room for", () => {
  const spy = vi.spyOn(LIMITS, "followedEndpoints", "get").mockReturnValue(4 as never);
  onTestFinished(() => spy.mockRestore());
  const routes = ["big/api", PAYMENTS].map((service) => routeTo(service, { [service]: 1 }));
  const own = {
    namespace: "pay",
    name: "own",
    sources: [{ app: "client" }],
    destinations: [{ service: PAYMENTS }],
    split: [],
  };
  const configuration = { ...configured(...routes), routes: [...routes, own] };
  const big = [1, 2].map((at) => pod(`big-${at}`, "big/api", `10.0.2.${at}`));
  const fleet = [pod("client"), pod("payments", PAYMENTS), ...big];
  const policies = renderPolicies(configuration, [NODE, ...fleet]);
  const names = (id: string) => policies.get(id)?.outboundRoutes.map(({ route }) => route);
  expect(names("client")).toEqual(["big/service:api"]);
  expect(names("payments")).toEqual(["node:pay/service:payments"]);
  for (const [id, whole] of renderPolicies(configuration, fleet))
    expect(withNodeRoutes(policies.get(id), nodeRoutes(policies.get("node")))).toEqual(whole);
});
