// A node's agent starts and stops taking the node's routes, while its pod calls through a TCPRoute.
import { expect, it } from "vitest";
import { callsDuring, RINGWALL, RouteFleet } from "../../../support/kernel/route-fleet.ts";
import { RouteGuest } from "../../../support/kernel/route-guest.ts";
import { pod, route, service } from "../../../support/kubernetes/route-objects.ts";
import { startCluster } from "../../../support/plane/cluster.ts";
import { WHOLE_ROUTES_AGENT } from "../../../support/reduced-agents/mains.ts";
import { kernelSuite } from "../kernel-suite.ts";

const POLL = { timeout: 100_000, interval: 200 };
const CALL = { protocol: "tcp", address: "10.96.0.1", port: 80 } as const;
const ports = [8080, 9090].map((port) => ({ protocol: "tcp", port }) as const);
const args = ["--pods", "registry"];

const DOCUMENTS = `kind: Inventory
name: pay
selector: kubernetes.io/namespace=pay
mode: enforced
---
kind: Ruleset
name: pay
scope: kubernetes.io/namespace=pay
rules: [{ peers: [{ workloads: app=web }], entries: [tcp/8080] }]
`;

kernelSuite("a route for all pods", () => {
  it("moves into the node's policy and back, fails no call, and gives no pod a version", async () => {
    const reduced = { main: WHOLE_ROUTES_AGENT, args };
    await using cluster = await startCluster();
    const { server } = cluster;
    server.forbidden.clear();
    server.gatewayVersions.set("TCPRoute", ["v1"]);
    for (const name of ["pay", "shop"]) server.put({ kind: "Namespace", metadata: { name } });
    server.put({ kind: "Node", metadata: { name: "node-1" } });
    const environment = { ...cluster.environment, RINGWALL_GATEWAY_ROUTES: "on" };
    await using fleet = await RouteFleet.start({
      plane: { settings: { "control-plane": { environment } } },
    });
    const node = await fleet.add("node-1", { isNode: true, agent: reduced });
    const start = async (namespace: string, name: string) => {
      const machine = await fleet.net.addHost(name, []);
      const guest = await RouteGuest.start(machine, node, 31, { role: name, ports });
      server.put(pod(namespace, name, guest.addresses[0]));
      return guest;
    };
    const web = await start("shop", "web");
    const stable = await start("pay", "stable");
    const canary = await start("pay", "canary");
    // Stands for kube-proxy.
    await node.sh(`nft 'table ip kube_proxy { chain services { type nat hook prerouting priority -100;
      ip daddr ${CALL.address} tcp dport 80 dnat to ${stable.addresses[0]}:8080; }; }'`);
    server.put(service("api", "stable", CALL.address));
    server.put(service("canary", "canary", "10.96.0.2"));
    server.put(route("pay/api", { api: 0, canary: 1 }));
    await fleet.ringwall("apply -f -", DOCUMENTS);

    const reaches = (...names: readonly string[]) =>
      expect
        .poll(async () => Object.keys(await web.peer.spread(CALL, 40, 4, 20_000)).sort(), POLL)
        .toEqual(names);
    const webPolicy = () => fleet.json("get policy shop/web");
    const switchAgent = async (agent: { main?: string; args: string[] }, holder?: string) => {
      await node.stopAgent();
      node.startAgent(agent);
      await expect.poll(async () => (await webPolicy()).routesFromNode?.id, POLL).toBe(holder);
      await fleet.plane.synced(4);
    };
    await reaches("canary");
    await fleet.plane.synced(4);

    const denied: string[] = [];
    const probing = async (work: () => Promise<unknown>) => {
      let isDone = false;
      const done = work().finally(() => {
        isDone = true;
      });
      const call = { protocol: "tcp", address: canary.addresses[0], port: 9090 } as const;
      while (!isDone) denied.push(await web.peer.try(call, 100));
      await done;
    };
    const outcomesOf = async (work: () => Promise<unknown>) =>
      Object.keys(await callsDuring(web, CALL, () => probing(work))).sort();

    // Not one call falls back to kube-proxy, when the route moves or in a restart.
    expect(await outcomesOf(() => switchAgent({ args }, "node-1"))).toEqual(["canary"]);
    expect(await outcomesOf(() => switchAgent({ args }, "node-1"))).toEqual(["canary"]);

    const { version } = (await webPolicy()).policy;
    server.put(route("pay/api", { api: 1, canary: 1 }));
    await reaches("canary", "stable");
    server.put(route("pay/api", { api: 0, canary: 1 }));
    const next = await start("pay", "next");
    server.put(service("canary", "next", "10.96.0.2"));
    await reaches("next");
    await fleet.plane.synced(5);
    expect((await webPolicy()).policy.version).toBe(version);
    for (const shown of [
      await fleet.ringwall("get policy shop/web"),
      await fleet.ringwall("get policy node-1"),
      await node.sh(`${RINGWALL} agent routes`),
    ]) {
      expect(shown).toContain(`${next.addresses[0]}:8080`);
    }
    server.put(service("canary", "canary", "10.96.0.2"));
    server.delete(pod("pay", "next", ""));
    await reaches("canary");

    // The calls may go to kube-proxy until the pods have the route themselves.
    const outcomes = await outcomesOf(() => switchAgent(reduced));
    expect(outcomes.filter((each) => each !== "stable")).toEqual(["canary"]);
    await reaches("canary");
    expect([...new Set(denied)]).toEqual(["silent"]);
  }, 600_000);
});
