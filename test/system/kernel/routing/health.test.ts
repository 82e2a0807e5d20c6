import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { eventually, freePort } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import {
  API,
  apiCall,
  BASE_DOCUMENTS,
  callsDuring,
  canaryRoute,
  RINGWALL,
  RouteFleet,
} from "../../../support/kernel/route-fleet.ts";
import type { RouteHost } from "../../../support/kernel/route-host.ts";
import { DEADLINE_MS } from "../../../support/lab/lab.ts";
import { kernelSuite } from "../kernel-suite.ts";

const CALL = apiCall(8080);
const ports = [{ protocol: "tcp", port: 8080 }] as const;

vi.setConfig({ testTimeout: 240_000 });

// `api-1` and `api-2` run v1 with a health check. The other hosts run v2 without one.
kernelSuite("calls avoid what is dead", () => {
  let fleet: RouteFleet;
  let web: RouteHost;
  let one: RouteHost;
  let two: RouteHost;
  const alerts: string[] = [];
  const receiver = createServer(async (request, response) => {
    const { event, status, subjects } = Object(await json(request));
    alerts.push(`${event} ${status} ${subjects.map(({ id }: { id: string }) => id)}`);
    response.end();
  });

  const add = (name: string, version: string, more = {}) => {
    const annotations = {
      "endpoint.aether.io/port": "8080",
      "metadata.endpoint.aether.io/version": version,
      ...more,
    };
    return fleet.add(name, { service: API, ports, annotations });
  };

  beforeAll(async () => {
    const sink = `127.0.0.1:${await freePort()}`;
    await once(receiver.listen(Number(sink.split(":")[1]), "127.0.0.1"), "listening");
    const environment = {
      RINGWALL_STALE_AFTER_MS: "20000",
      RINGWALL_ALERT_HOSTS: sink,
      RINGWALL_ALERT_DELAY_MS: "500",
    };
    fleet = await RouteFleet.start({ plane: { settings: { "control-plane": { environment } } } });
    web = await fleet.add("web", { service: "shop/web", ports });
    one = await add("api-1", "v1", { "endpoint.ringwall.io/check": "tcp" });
    two = await add("api-2", "v1", { "endpoint.ringwall.io/check": "tcp" });
    await add("api-3", "v2");
    const declared = `{ kind: AlertSink, name: ops, url: "http://${sink}/" }`;
    await fleet.ringwall("apply -f -", [BASE_DOCUMENTS, declared].join("---\n"));
    await fleet.untilHealth({ "api-1": "healthy", "api-2": "healthy" });
  });

  afterAll(async () => {
    await fleet?.[Symbol.asyncDispose]();
    receiver.close();
  });

  async function route(weights: Record<string, number>): Promise<void> {
    await fleet.ringwall("apply -f -", canaryRoute(weights));
    await fleet.settle();
  }

  const answers = async () => Object.keys(await web.peer.spread(CALL, 300, 32, 20_000)).sort();
  /** Waits for a notification that comes after those received so far. */
  function nextAlert(line: string): () => Promise<unknown> {
    const from = alerts.length;
    return () =>
      eventually(
        line,
        () => alerts.slice(from),
        (all) => all.includes(line),
        DEADLINE_MS,
      );
  }

  it("leaves out a crashed backend, says why, and changes no firewall rule", async () => {
    await route({ v1: 1 });
    const firewall = async () => {
      const { policy } = await fleet.json("get policy web");
      return JSON.stringify({ ...policy, outboundRoutes: undefined, version: undefined });
    };
    const before = await firewall();
    expect(before).toContain("10.1.0.2");
    expect(await answers()).toEqual(["api-1", "api-2"]);
    await one.killServer();
    await fleet.untilHealth({ "api-1": "failing" });
    expect(await answers()).toEqual(["api-2"]);
    expect(await fleet.ringwall("get endpoints")).toMatch(
      /api-1: .*10\.1\.0\.2:8080: connection refused/,
    );
    expect(await firewall()).toBe(before);
    await one.startServer();
    await fleet.untilHealth({ "api-1": "healthy" });
    expect(await answers()).toEqual(["api-1", "api-2"]);
  });

  it("fails no call in a rolling restart with drain", async () => {
    await route({ v1: 1 });
    const counts = await callsDuring(web, CALL, async () => {
      for (const host of [one, two]) {
        expect(await host.sh(`${RINGWALL} agent drain --wait=100`)).toContain("drained");
        await host.killServer();
        await host.stopAgent();
        host.startAgent();
        await fleet.untilHealth({ [host.name]: "draining" });
        await host.startServer();
        expect(await host.sh(`${RINGWALL} agent drain --undo --wait=100`)).toContain("back");
      }
    });
    expect(Object.keys(counts).sort(), JSON.stringify(counts)).toEqual(["api-1", "api-2"]);
  });

  describe("among seven endpoints", () => {
    const rack: RouteHost[] = [];

    beforeAll(async () => {
      await add("api-4", "v2");
      for (const number of [5, 6, 7]) rack.push(await add(`api-${number}`, "v2"));
      await fleet.settle();
    });

    it("fails no call while agents and the control plane restart", async () => {
      await route({ v1: 1 });
      const counts = await callsDuring(web, CALL, async () => {
        for (const [hosts, how] of [
          [[one], "stop"],
          [[one, two], "stop"],
          [[web], "stop"],
          [[web, two], "crash"],
        ] as const) {
          await Promise.all(hosts.map((host) => host.stopAgent(how)));
          for (const host of hosts) {
            // A new edition tells the restarted agent's report from the former one's.
            await host.annotate(host.annotations);
            host.startAgent();
          }
          await fleet.settle();
        }
        await fleet.plane.stop();
        await fleet.plane.startAll();
        await route({ v1: 2 });
      });
      expect(Object.keys(counts).sort(), JSON.stringify(counts)).toEqual(["api-1", "api-2"]);
    });

    it("keeps a service whose agents have all stopped, and raises an alert", async () => {
      await route({ v1: 1 });
      const fired = nextAlert("route-panicking firing shop/api");
      const counts = await callsDuring(web, CALL, async () => {
        await Promise.all([one, two].map((host) => host.stopAgent("crash")));
        await fleet.shows("get endpoints shop/api --json", /("stale".*){2}/s);
        await fleet.settle();
      });
      expect(Object.keys(counts).sort(), JSON.stringify(counts)).toEqual(["api-1", "api-2"]);
      expect(await answers()).toEqual(["api-1", "api-2"]);
      await fleet.shows("status", /routes +too few healthy endpoints: shop\/api/);
      await fired();
      for (const host of [one, two]) host.startAgent();
      await fleet.untilHealth({ "api-1": "healthy", "api-2": "healthy" });
    });

    it("raises an alert for a route without endpoints, and resolves it", async () => {
      const fired = nextAlert("route-empty firing shop/api");
      await route({ v9: 1 });
      await fired();
      const metrics = await fleet.plane.process("control-plane").page("/metrics");
      expect(metrics).toMatch(/^ringwall_routes_unhealthy\{.*state="empty".*\} 1$/m);
      expect(metrics).toMatch(/^ringwall_endpoints\{.*health="healthy".*\} 8$/m);
      const from = alerts.length;
      await route({ v1: 1 });
      const isResolved = (all: string[]) =>
        all.some((line) => line.startsWith("route-empty resolved"));
      await eventually("the resolution", () => alerts.slice(from), isResolved, DEADLINE_MS);
    });

    it("avoids a dead rack, although its leases are frozen", async () => {
      await route({ v1: 2, v2: 5 });
      for (const host of rack) await host.setCut(true);
      await Promise.all(rack.map((host) => host.stopAgent("crash")));
      await fleet.untilHealth({ "api-5": "silent", "api-6": "silent", "api-7": "silent" });
      const alive = ["api-1", "api-2", "api-3", "api-4"];
      expect(await answers()).toEqual(alive);
      await fleet.shows("leases show --json", /"stage": ?"stale"/);
      expect(await answers()).toEqual(alive);
      for (const host of rack) {
        await host.setCut(false);
        host.startAgent();
      }
      await fleet.untilHealth({ "api-5": "healthy", "api-6": "healthy", "api-7": "healthy" });
      expect(await answers()).toEqual([...alive, "api-5", "api-6", "api-7"]);
    });
  });
});
