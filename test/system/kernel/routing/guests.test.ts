import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import {
  API,
  apiCall,
  BASE_DOCUMENTS,
  callsDuring,
  canaryRoute,
  deviations,
  RouteFleet,
} from "../../../support/kernel/route-fleet.ts";
import type { RouteGuest } from "../../../support/kernel/route-guest.ts";
import type { RouteHost } from "../../../support/kernel/route-host.ts";
import { DEADLINE_MS } from "../../../support/lab/lab.ts";
import { chained } from "../../../support/vitest/chained.ts";
import { kernelSuite } from "../kernel-suite.ts";

const PORTS = [
  { protocol: "tcp", port: 8080 },
  { protocol: "udp", port: 5353 },
] as const;
const HTTP = apiCall(80);
const annotations = (version: string) => ({
  "endpoint.aether.io/port": "8080",
  "endpoint.ringwall.io/service-ports": "80:8080,53:5353/udp",
  "endpoint.ringwall.io/check": "tcp",
  "metadata.endpoint.aether.io/version": version,
});

const MORE_DOCUMENTS = `kind: Inventory
name: others-call
selector: role=batch|api
mode: enforced
outbounds: [shop/api]
---
kind: Ruleset
name: from-batch
scope: role=api|batch
rules: [{ peers: [{ workloads: role=batch|web }], entries: [{ protocol: any }] }]
`;

function route(name: string, source: object, version: string): string {
  const split = [{ weight: 1, tags: { service: API, version } }];
  return JSON.stringify({
    kind: "TrafficRoute",
    namespace: "shop",
    name,
    sources: [source],
    destinations: [{ service: API }],
    split,
  });
}

kernelSuite("guests as callers and endpoints", () => {
  chained();

  let fleet: RouteFleet;
  let hv: RouteHost;
  let far: RouteHost;
  /** `web` and `near` share a bridge on `hv`. `batch` serves nothing. `v2` runs on `far`. */
  let web: RouteGuest;
  let near: RouteGuest;
  let batch: RouteGuest;
  let v2: RouteGuest;

  const apply = (text: string, flag = "--wait=100") => fleet.ringwall(`apply -f - ${flag}`, text);
  const calls = (caller: RouteGuest | RouteHost, call = HTTP, count = 100) =>
    caller.peer.spread(call, count, 16, 20_000);

  beforeAll(async () => {
    fleet = await RouteFleet.start();
    hv = await fleet.add("hv", { service: "shop/web", hasV6: true, hasGuests: true });
    far = await fleet.add("far", { hasV6: true, hasGuests: true });
    const api = (version: string) => ({
      role: "api",
      service: API,
      ports: PORTS,
      annotations: annotations(version),
    });
    web = await fleet.addGuest(hv, "web", { role: "web", service: "shop/web", isBridged: true });
    near = await fleet.addGuest(hv, "near", { ...api("v1"), isBridged: true });
    batch = await fleet.addGuest(hv, "batch", { role: "batch" });
    v2 = await fleet.addGuest(far, "v2", api("v2"));
    await hv.sh("bridge link set dev v-near hairpin on");
    await fleet.ringwall("apply -f -", `${BASE_DOCUMENTS}---\n${MORE_DOCUMENTS}`);
    await fleet.untilHealth({ near: "healthy", v2: "healthy" });
  });

  afterAll(() => fleet?.[Symbol.asyncDispose]());

  it("a guest's calls follow a canary, to its own bridge and to another host's guest", async () => {
    expect(await apply(canaryRoute({ v1: 90, v2: 10 }), "--dry-run")).toMatch(
      /web.*version=v1 90 %/s,
    );
    await apply(canaryRoute({ v1: 90, v2: 10 }));
    for (const call of [HTTP, apiCall(80, "tcp", 6), apiCall(53, "udp")])
      expect(deviations(await calls(web, call, 600), { near: 0.9, v2: 0.1 })).toEqual([]);
    expect(await calls(web, apiCall(81), 5)).toEqual({ refused: 5 });
    expect(await fleet.ringwall(`explain web ${HTTP.address} 80/tcp`)).toContain(
      "passes to 2 of the 2 endpoints",
    );
  });

  it('a caller that serves nothing is named when "*" misses it, and is matched by its labels', async () => {
    const everyone = route("everyone", { service: "*" }, "v1");
    expect(await apply(everyone, "--dry-run")).toMatch(/batch.*serves\s+nothing/s);
    await apply(`${everyone}\n---\n${route("batch", { role: "batch" }, "v2")}`);
    expect(await calls(batch)).toEqual({ v2: 100 });
    expect(await fleet.explained(batch, HTTP)).toEqual({ v2: 1 });
  });

  it("a guest can pick itself, and status names a bridge port that prevents that", async () => {
    for (const call of [HTTP, apiCall(80, "tcp", 6), apiCall(53, "udp")])
      expect(await calls(near, call)).toEqual({ near: 100 });
    await hv.sh("bridge link set dev v-near hairpin off");
    await fleet.shows("get workloads hv --json", /guests not routed: .*dev v-near hairpin on/);
    expect(await near.peer.try(HTTP, 500)).toBe("silent");
    await hv.sh("bridge link set dev v-near hairpin on");
    await fleet.shows("get workloads hv --json", /"state": "SYNCED"/);
  }, 240_000);

  it("UDP sockets follow their own caller's route, although the host dials the same address", async () => {
    const call = apiCall(53, "udp");
    expect(await calls(batch, call, 1)).toEqual({ v2: 1 });
    const entry = () =>
      hv.sh(`conntrack -L -p udp -s ${batch.addresses[0]} -d ${call.address} -o id 2>/dev/null`);
    const id = /id=\d+/.exec(await entry())?.[0] ?? "no entry";
    await apply(canaryRoute({ v1: 1 }));
    expect(await entry()).toContain(id);
    await apply(route("batch", { role: "batch" }, "v1"));
    expect(await entry()).toBe("");
  });

  it("a route allows nothing: the rules of both ends judge the real endpoint", async () => {
    const deny = (scope: string, list: string, peer: string) => `kind: Ruleset
name: closed
tier: admin
scope: ${scope}
${list}: [{ action: deny, peers: [{ workloads: ${peer} }], entries: [tcp/8080] }]`;
    const inbound = deny("role=api", "rules", "role=batch");
    expect(await apply(inbound, "--dry-run")).toMatch(/rules\s+deny\s+near/);
    for (const ruleset of [inbound, deny("role=batch", "outbound", "role=api")]) {
      await apply(ruleset);
      expect(await batch.peer.try(HTTP, 500)).toBe("silent");
      expect(await calls(web)).toEqual({ near: 100 });
    }
  });

  it("a guest whose server crashes gives up its share, and an agent's restart fails no call", async () => {
    await apply(canaryRoute({ v1: 1, v2: 1 }));
    await v2.killServer();
    await fleet.untilHealth({ v2: "failing" });
    expect(await calls(web)).toEqual({ near: 100 });
    await v2.startServer();
    await fleet.untilHealth({ v2: "healthy" });
    const counts = await callsDuring(web, HTTP, async () => {
      await hv.stopAgent();
      hv.startAgent();
      await eventually(
        "the session",
        () => hv.agent.status(),
        (status) => status?.phase === "open",
        DEADLINE_MS,
      );
      await fleet.untilHealth({ near: "healthy" });
    });
    expect(Object.keys(counts).sort()).toEqual(["near", "v2"]);
  });

  it("the guests of a dead host are silent before its lease is stale", async () => {
    await far.stopAgent("crash");
    await fleet.untilHealth({ v2: "silent" });
    expect((await fleet.snapshot()).records.get("v2")?.silence).toBeDefined();
    expect(await calls(web)).toEqual({ near: 100 });
  });

  it("a reused address inherits no route", async () => {
    await fleet.ringwall(
      "workload admit heir --host hv --services any --namespace shop role=other",
    );
    const entries = hv.guests.map(({ name, entry }) => [name === "web" ? "heir" : name, entry]);
    await hv.listGuests({ ...Object.fromEntries(entries), heir: web.addresses, web: [] });
    await fleet.shows("get workloads heir --json", new RegExp(`${web.addresses[0]}`));
    await eventually(
      "the route is gone",
      () => hv.sh("nft list map inet ringwall_guests routes4"),
      (text) => !text.includes(web.addresses[0]),
      DEADLINE_MS,
    );
    expect(await web.peer.try(HTTP, 500)).not.toBe("open");
  });
});
