import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { eventually, freePort } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { API, apiCall, BASE_DOCUMENTS, RouteFleet } from "../../../support/kernel/route-fleet.ts";
import type { RouteHost } from "../../../support/kernel/route-host.ts";
import { DEADLINE_MS } from "../../../support/lab/lab.ts";
import { chained } from "../../../support/vitest/chained.ts";
import { kernelSuite } from "../kernel-suite.ts";

const ports = [{ protocol: "tcp", port: 8080 }] as const;
const ROUTE = `kind: TrafficRoute
namespace: shop
name: api
refuseFailing: true
sources: [{ service: shop/web }]
destinations: [{ service: ${API} }]
split:
  - { weight: 100, tags: { service: ${API}, zone: a } }
  - { fallback: true, tags: { service: ${API}, zone: b } }
`;

vi.setConfig({ testTimeout: 240_000 });

// First `api-a` fails, then `api-b`, and then both return.
kernelSuite("a route with a fallback and refuseFailing", () => {
  chained();

  let fleet: RouteFleet;
  let web: RouteHost;
  let first: RouteHost;
  let second: RouteHost;
  const alerts: string[] = [];
  const receiver = createServer(async (request, response) => {
    const { event, status, subjects } = Object(await json(request));
    alerts.push(`${event} ${status} ${JSON.stringify(subjects)}`);
    response.end();
  });

  beforeAll(async () => {
    const port = await freePort();
    await once(receiver.listen(port, "127.0.0.1"), "listening");
    const sink = `127.0.0.1:${port}`;
    const environment = { RINGWALL_ALERT_HOSTS: sink, RINGWALL_ALERT_DELAY_MS: "500" };
    fleet = await RouteFleet.start({ plane: { settings: { "control-plane": { environment } } } });
    const add = (zone: string) => {
      const annotations = {
        "endpoint.aether.io/port": "8080",
        "endpoint.ringwall.io/check": "tcp",
        "metadata.endpoint.aether.io/zone": zone,
      };
      return fleet.add(`api-${zone}`, { service: API, ports, annotations });
    };
    web = await fleet.add("web", { service: "shop/web", ports });
    first = await add("a");
    second = await add("b");
    const declared = `{ kind: AlertSink, name: ops, url: "http://${sink}/" }`;
    await fleet.ringwall("apply -f -", [BASE_DOCUMENTS, ROUTE, declared].join("---\n"));
    await fleet.untilHealth({ "api-a": "healthy", "api-b": "healthy" });
  });

  afterAll(async () => {
    await fleet?.[Symbol.asyncDispose]();
    receiver.close();
  });

  const answers = async () => Object.keys(await web.peer.spread(apiCall(8080), 40, 8, 20_000));
  const explain = (flags = "") => fleet.ringwall(`explain route web ${API}${flags}`);
  const status = () => fleet.json("status");
  const alerted = (pattern: RegExp) =>
    eventually(
      String(pattern),
      () => alerts,
      (all) => all.some((line) => pattern.test(line)),
      DEADLINE_MS,
    );

  it("sends the fallback no call while the first split is healthy, and shows it", async () => {
    expect(await answers()).toEqual(["api-a"]);
    const text = await explain();
    expect(text).toContain(`fallback 1: 0 % service=${API},zone=b (1 endpoint)`);
    expect(text).toContain("standing by: api-b");
    expect(JSON.parse(await explain(" --json"))).toMatchObject({
      selected: { refuseFailing: true, split: [{ share: 1 }, { share: 0, fallback: true }] },
      standby: [{ servicePort: 8080, endpoints: [{ workload: "api-b", denied: false }] }],
      warnings: [],
    });
    expect(await fleet.ringwall("get traffic-routes")).toContain("else zone=b");
  });

  it("moves the calls to the fallback, and reports that", async () => {
    await first.killServer();
    await fleet.untilHealth({ "api-a": "failing" });
    expect(await answers()).toEqual(["api-b"]);
    expect(await explain()).toContain("calls to tcp/8080 go to a fallback");
    await fleet.shows("status", /routes +on a fallback: shop\/api/);
    await alerted(/^route-fallback firing .*shop\/api/);
    const metrics = await fleet.plane.process("control-plane").page("/metrics");
    expect(metrics).toMatch(/^ringwall_routes_unhealthy\{.*state="fallback".*\} 1$/m);
  });

  it("uses no failing endpoint when all fail, and reports that", async () => {
    await second.killServer();
    await fleet.untilHealth({ "api-b": "failing" });
    const { policy } = await fleet.json("get policy web");
    expect(JSON.stringify(policy.outboundRoutes)).not.toContain("@8080");
    expect(await answers()).toEqual(["refused"]);
    await fleet.shows("status", /routes +no healthy endpoint, calls refused: shop\/api/);
    expect(await status()).toMatchObject({ emptyRoutes: [API], refusingRoutes: [API] });
    await alerted(/^route-empty firing .*no healthy endpoint/);
  });

  it("returns to the first split", async () => {
    await Promise.all([first.startServer(), second.startServer()]);
    await fleet.untilHealth({ "api-a": "healthy", "api-b": "healthy" });
    expect(await answers()).toEqual(["api-a"]);
    expect(Object.keys(await status()).filter((key) => key.endsWith("Routes"))).toEqual([]);
    await alerted(/^route-empty resolved/);
  });
});
