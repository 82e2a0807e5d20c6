import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { NO_BROWSER } from "../../../support/browser/browser.ts";
import { pod, route, service } from "../../../support/kubernetes/route-objects.ts";
import { type Cluster, startCluster } from "../../../support/plane/cluster.ts";
import type { GuestHost } from "../../../support/plane/guest-host.ts";
import { oldAgent, onNode } from "./agents.ts";
import { apply, Fleet, startAgent } from "./fleet.ts";
import { Places, WAIT } from "./places.ts";

const NODE_ADDRESS = "10.1.0.1";
const PODS = [
  pod("pay", "stable", "10.4.0.1"),
  pod("pay", "canary", "10.4.0.2"),
  pod("lab", "web", "10.4.2.1"),
];

describe.skipIf(NO_BROWSER !== "")("the problems of a followed cluster", () => {
  let cluster: Cluster;
  let server: Cluster["server"];
  let places: Places;
  let node: GuestHost;

  /** Takes a right from the registrar, which notices that when it watches again. */
  function forbid(kind: string): void {
    server.forbidden.add(kind);
    server.closeWatches();
  }

  beforeAll(async () => {
    cluster = await startCluster();
    server = cluster.server;
    server.forbidden.clear();
    server.absent.delete("AdminNetworkPolicy");
    server.gatewayVersions.set("TCPRoute", ["v1"]);
    for (const name of ["pay", "lab"]) server.put({ kind: "Namespace", metadata: { name } });
    server.put({ kind: "Node", metadata: { name: "node-1" } });
    for (const each of PODS) server.put(each);
    server.put(service("api", "stable", "10.96.0.1"));
    server.put(service("canary", "canary", "10.96.0.2"));
    server.put(route("pay/api", { api: 9, canary: 1 }));
    const environment = { ...cluster.environment, RINGWALL_GATEWAY_ROUTES: "on" };
    places = await Places.start({ settings: { "control-plane": { environment } } });
    const { plane } = places;
    const scope = "kubernetes.io/namespace=pay";
    await apply(plane, { kind: "KubernetesPolicies", name: "cluster", scope });
    node = await places.started.use(new Fleet(plane)).admit("node-1", "--node");
    await startAgent(node, NODE_ADDRESS, onNode());
    await plane.synced(PODS.length + 1);
  });

  afterAll(async () => {
    await cluster?.[Symbol.asyncDispose]();
    await places?.[Symbol.asyncDispose]();
  });

  it("the registrar may not read network policies", async () => {
    forbid("NetworkPolicy");
    await places.expectProblem("pods-held", "NetworkPolicy");
    await places.expectProblem("degraded", "pay_stable");
    server.forbidden.clear();
    await places.expectHealthy();
  });

  it("a network policy is not translated exactly", async () => {
    const egress = [{ action: "Allow", to: [{ domainNames: ["*.example.net"] }] }];
    const policy = {
      apiVersion: "policy.networking.k8s.io/v1alpha1",
      kind: "AdminNetworkPolicy",
      metadata: { name: "mirrors" },
      spec: { priority: 1, subject: { namespaces: {} }, egress },
    };
    server.put(policy);
    await places.expectProblem("cluster-policy", "AdminNetworkPolicy mirrors");
    server.delete(policy);
    await places.expectHealthy();
  });

  it("the registrar may not read routes", async () => {
    forbid("TCPRoute");
    await places.expectProblem("routes-held", "TCPRoute");
    server.forbidden.clear();
    await places.expectHealthy();
  });

  it("a route has a backend that no ReferenceGrant allows", async () => {
    const consumer = route("lab/api", { api: 3, canary: 1 });
    server.put(consumer);
    await places.expectProblem("followed-route", "TCPRoute lab/api");
    await places.expectProblem("route-share-refused", "pay/api");
    const explained = await places.plane.must(["explain", "route", "lab_web", "pay/api"]);
    expect(explained).toContain("ReferenceGrant");
    server.delete(consumer);
    await places.expectHealthy();
  });

  it("a NetworkPolicy denies a route's backend, and Explain drafts another", async () => {
    const ingress = [{ from: [{ podSelector: { matchLabels: { app: "stable" } } }] }];
    const spec = { podSelector: { matchLabels: { app: "canary" } }, ingress };
    const policy = { kind: "NetworkPolicy", metadata: { namespace: "pay", name: "canary" }, spec };
    server.put(policy);
    await places.expectProblem("followed-route", "NetworkPolicy pay/canary");
    const { page } = places;
    const overview = page.url();
    const question = { view: "ask", from: "lab_web", to: "pay_canary", target: "8080/tcp" };
    await page.goto(`${new URL(overview).origin}/?${new URLSearchParams(question)}`);
    const textOf = (selector: string) => page.locator(selector).first().textContent();
    expect(await textOf(".draft .yaml")).toContain("kind: NetworkPolicy");
    expect(await textOf(".end.inbound")).toContain("NetworkPolicy pay/canary ingress[0]");
    expect(await textOf(".deciding .yaml")).toContain("podSelector");
    await page.goto(overview);
    server.delete(policy);
    await places.expectHealthy();
  });

  it("the registrar may not read the slices of a backend without a selector", async () => {
    const spec = { clusterIP: "10.96.0.3", ports: [{ port: 80, targetPort: 8080 }] };
    const legacy = { kind: "Service", metadata: { namespace: "pay", name: "legacy" }, spec };
    forbid("EndpointSlice");
    server.put(legacy);
    server.put(route("pay/api", { api: 9, legacy: 1 }));
    await places.expectProblem("route-slices", "pay/legacy");
    expect(await places.plane.must(["get", "endpoints"])).toMatch(/pay\/legacy\s+are\s+not\s+read/);
    server.forbidden.clear();
    server.put(route("pay/api", { api: 9, canary: 1 }));
    server.delete(legacy);
    await places.expectHealthy();
  });

  it("a node's agent is too old for the routes", async () => {
    await startAgent(node, NODE_ADDRESS, onNode(oldAgent(5)));
    await places.expectProblem("route-old-agent", "node-1");
    await startAgent(node, NODE_ADDRESS, onNode());
    await places.expectHealthy();
  });

  // The registrar's budgets keep a route to pods below the limit, but they do not count hosts.
  it("a route with 250 ports leads to hosts with 500 addresses", async () => {
    const ports = Array.from({ length: 250 }, (_, at) => ({ name: `p${at}`, port: 80 + at }));
    const spec = { clusterIP: "10.96.0.4", selector: { app: "none" }, ports };
    const wide = { kind: "Service", metadata: { namespace: "pay", name: "wide" }, spec };
    await using fleet = new Fleet(places.plane);
    for (const n of [1, 2]) {
      const host = await fleet.join(`farm-${n}`, `10.2.${n}.1`, "--namespace", "pay");
      const addresses = Array.from({ length: 250 }, (_, at) => `10.2.${n}.${at + 1}`);
      const annotations = { "endpoint.aether.io/port": "80" };
      host.report({ addresses, services: ["pay/wide"], annotations });
    }
    const endpoints = () => places.plane.must(["get", "endpoints", "pay/wide"]);
    server.put(wide);
    await expect.poll(endpoints, WAIT).toMatch(/farm-1.*farm-2/s);
    server.put(route("lab/wide", { wide: 1 }, { name: "wide" }));
    await places.expectProblem("route-oversized", "pay/wide");
    server.put(route("lab/wide", { wide: 1 }, { name: "wide", port: 80 }));
    await places.expectHealthy();
    server.delete(route("lab/wide", {}));
  });

  it("the API server lists none of the known pods", async () => {
    const { plane } = places;
    const other = pod("lab", "other", "10.4.9.1");
    server.closeWatches();
    server.forgetAll();
    server.put(other);
    server.compact();
    await places.expectProblem("missing-pods", "pay_stable");
    const list = JSON.stringify({ kind: "List", items: [other] });
    await plane.must(["import", "kubernetes", "--prune", "-f", "-"], list);
    await places.expectHealthy();
  });
});
