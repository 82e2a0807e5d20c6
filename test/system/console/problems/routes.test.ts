import { fromBinary, toBinary } from "@bufbuild/protobuf";
import { recordStore } from "@ringwall/bus";
import { partitionOf } from "@ringwall/streams";
import { WorkloadRecordSchema } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { NO_BROWSER } from "../../../support/browser/browser.ts";
import type { GuestHost } from "../../../support/plane/guest-host.ts";
import { apply, Fleet } from "./fleet.ts";
import { Places, WAIT } from "./places.ts";

const [API, SPARE] = ["10.1.0.2", "10.1.0.3"];
const ANNOTATIONS = { "endpoint.aether.io/port": "8080", "endpoint.ringwall.io/check": "tcp" };
const TO_API = { weight: 100, tags: { service: "shop/api" } };
const ROUTE = {
  kind: "TrafficRoute",
  namespace: "shop",
  name: "api",
  sources: [{ role: "web" }],
  destinations: [{ service: "shop/api" }],
  split: [TO_API],
};

function serving(service: string, address: string) {
  const check = { passing: [address], failure: "" };
  return { addresses: [address], services: [service], annotations: ANNOTATIONS, check };
}

const HEALTHY = serving("shop/api", API);
const FAILING = { ...HEALTHY, check: { passing: [], failure: "connection refused" } };

describe.skipIf(NO_BROWSER !== "")("the problems of routes between hosts", () => {
  let places: Places;
  let api: GuestHost;

  const endpoints = () => places.plane.must(["get", "endpoints"]);

  beforeAll(async () => {
    places = await Places.start();
    const { plane } = places;
    const fleet = places.started.use(new Fleet(plane));
    api = await fleet.join("api-1", API);
    api.report(HEALTHY);
    (await fleet.join("spare-1", SPARE)).report(serving("shop/spare", SPARE));
    await fleet.join("web-1", "10.1.0.1", "role=web");
    const calls = {
      kind: "Inventory",
      name: "calls",
      selector: "role=web",
      outbounds: ["shop/api"],
    };
    await apply(plane, calls, ROUTE);
  });

  afterAll(() => places?.[Symbol.asyncDispose]());

  it("the only endpoint is drained", async () => {
    api.report({ ...HEALTHY, draining: true });
    await places.expectProblem("route-empty", "shop/api");
    expect(await endpoints()).toMatch(/api-1 .*drain/);
    api.report(HEALTHY);
    await places.expectHealthy();
  });

  it("the only endpoint fails its check, under each kind of route", async () => {
    const { plane } = places;
    api.report(FAILING);
    await places.expectProblem("route-panicking", "shop/api");
    expect(await endpoints()).toContain("connection refused");

    await apply(plane, { ...ROUTE, refuseFailing: true });
    await places.expectProblem("route-refusing", "calls refused", { inAlert: "shop/api" });

    const fallback = { fallback: true, tags: { service: "shop/spare" } };
    await apply(plane, { ...ROUTE, split: [TO_API, fallback] });
    await places.expectProblem("route-fallback", "on a fallback", { inAlert: "shop/api" });
    api.report(HEALTHY);
    await places.expectHealthy();
  });

  it("two endpoints pass, and the route expects one", async () => {
    const options = { refuseFailing: true, resetConnections: true, singleEndpoint: true };
    const spare = { weight: 100, tags: { service: "shop/spare" } };
    await apply(places.plane, { ...ROUTE, ...options, split: [TO_API, spare] });
    await places.expectProblem("route-contested", "several endpoints pass", {
      inAlert: "shop/api",
    });
    await apply(places.plane, { ...ROUTE, ...options });
    await places.expectHealthy();
  });

  it("an annotation is misspelt", async () => {
    api.report({ ...HEALTHY, annotations: { ...ANNOTATIONS, "endpoint.ringwall.io/chek": "tcp" } });
    await places.expectProblem("annotation", "endpoint.ringwall.io/chek");
    expect(await endpoints()).toMatch(/api-1: .*chek/s);
    api.report(HEALTHY);
    await places.expectHealthy();
  });

  // The registrar stores no invalid row, so only another writer can cause this.
  it("a stored row is edited by hand", async () => {
    const { plane } = places;
    const registry = recordStore(plane.bus, "REGISTRY");
    const subject = plane.bus.names.registryWorkload(partitionOf("spare-1"), "spare-1");
    const { payload } = (await registry.readLast(subject)) ?? expect.fail("no record");
    const record = fromBinary(WorkloadRecordSchema, payload);
    for (const row of record.rows) row.portClasses = {};
    await plane.bus.nc.request(subject, toBinary(WorkloadRecordSchema, record), WAIT);
    await places.expectProblem("refused-row", "shop/spare");
    expect(await plane.must(["get", "rows"])).toMatch(/^spare-1 +shop\/spare +no_port_protocols/m);
  });
});
