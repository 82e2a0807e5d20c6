import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { create, toBinary } from "@bufbuild/protobuf";
import { listInstances } from "@ringwall/bus/client";
import { NEEDED_SERVICES } from "@ringwall/problems";
import { startNats } from "@ringwall/testkit";
import { ServiceStatusResponseSchema } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { NO_BROWSER } from "../../../support/browser/browser.ts";
import { FaultyProxy } from "../../../support/chaos/faulty-proxy.ts";
import { Places } from "./places.ts";

describe.skipIf(NO_BROWSER !== "")("the problems of services", () => {
  const started = new AsyncDisposableStack();
  let places: Places;

  beforeAll(async () => {
    // NATS drops a frozen process that misses its pings, and that service is then down.
    const nats = await startNats({ jetstream: "sync_interval: always", config: "ping_max: 1000" });
    started.defer(() => nats.stop());
    places = started.use(await Places.start({ nats, separate: true }));
    await places.plane.ready();
  });

  afterAll(() => started.disposeAsync());

  const apply = (document: object, ...flags: string[]) =>
    places.plane.must(["apply", "-f", "-", ...flags], JSON.stringify(document));

  it("a commit that awaits its confirmation", async () => {
    const entries = [{ protocol: "tcp", ports: [22] }];
    await apply({ kind: "Service", name: "ssh", entries }, "--confirm-within", "30m");
    await places.expectProblem("waiting", "unless it is confirmed");
    await places.plane.must(["confirm"]);
    await places.expectHealthy();
  });

  it("a sink that the server may not call", async () => {
    const sink = { kind: "AlertSink", name: "pager" };
    const test = ["alerts", "test", "pager"];
    await apply({ ...sink, url: places.sinkUrl.replace("127.0.0.1", "localhost") });
    expect(await places.plane.ringwall(test)).toMatchObject({ code: 6 });
    await places.expectProblem("alert-delivery", "is not in the server's --alert-hosts");
    await apply({ ...sink, url: places.sinkUrl });
    await places.plane.must(test);
    await places.expectHealthy();
  });

  it("an instance of another environment", async () => {
    const stranger = await places.plane.add("flow-keeper", ["--env", "staging"]);
    onTestFinished(() => stranger.stop());
    await places.expectProblem("environments", "the services run in prod, staging");
    await stranger.stop();
    await places.expectHealthy();
  });

  it("an instance of an unsupported release", async () => {
    const { bus } = places.plane;
    const status = create(ServiceStatusResponseSchema, {
      service: "flow-keeper",
      instance: "old",
      ready: true,
      environment: "prod",
      release: "0.8.0",
    });
    const old = bus.nc.subscribe(bus.names.api("service.status"), {
      callback: (_error, message) =>
        void message.respond(toBinary(ServiceStatusResponseSchema, status)),
    });
    onTestFinished(() => old.unsubscribe());
    await places.expectProblem("unsupported-service", "unsupported release 0.8.0");
    expect(await places.plane.ringwall(["workload", "admit", "web-1"])).toMatchObject({
      code: 6,
      stderr: expect.stringContaining("flow-keeper old is running unsupported release 0.8.0"),
    });
    old.unsubscribe();
    await places.expectHealthy();
  });

  it("a renderer that is ready, but has rendered nothing", async () => {
    const { plane } = places;
    const renderer = plane.process("renderer");
    const { release } = (await listInstances(plane.bus, ["renderer"]))[0] ?? expect.fail();
    onTestFinished(() => renderer.start());
    await renderer.stop();
    const status = create(ServiceStatusResponseSchema, {
      service: "renderer",
      instance: "idle",
      ready: true,
      environment: "prod",
      release,
    });
    const idle = plane.bus.nc.subscribe(plane.bus.names.api("service.status"), {
      callback: (_error, message) =>
        void message.respond(toBinary(ServiceStatusResponseSchema, status)),
    });
    onTestFinished(() => idle.unsubscribe());
    const except = { console: "it shows on each screen what it could not load" };
    await places.expectProblem("unread", "no renderer has rendered", { except });
    idle.unsubscribe();
    renderer.start();
    await places.expectHealthy();
  });

  it("a registrar that cannot write its journal", async () => {
    const file = join(places.plane.directory, "not-a-folder");
    await writeFile(file, "");
    const registrar = await places.plane.add("registrar", ["--revocations-dir", file]);
    onTestFinished(() => registrar.stop());
    await places.expectProblem("journals", "not-a-folder");
    await registrar.stop();
    await places.expectHealthy();
  });

  it("a gateway that is cut off from the agents, with and without a second one", async () => {
    const { plane } = places;
    const reason = "not ready: the agents' NATS is not reachable";
    const proxy = await FaultyProxy.start(plane.nats.port);
    onTestFinished(() => proxy.close());
    const first = plane.process("agent-gateway");
    const second = await plane.add("agent-gateway", ["--agents-nats-url", proxy.url]);
    onTestFinished(() => second.stop());
    onTestFinished(() => first.start());
    await plane.ready();
    proxy.cut();
    await places.expectProblem("instance-unready", reason);
    await first.stop();
    await places.expectProblem("service-unready", reason);
    proxy.fix();
    await places.expectHealthy();
  });

  it.each(NEEDED_SERVICES)("a stopped %s", async (name) => {
    await places.plane.ready();
    const service = places.plane.process(name);
    onTestFinished(() => service.start());
    await service.stop();
    await places.expectProblem("service-down", name, { inCheck: `${name} is down` });
    service.start();
    await places.expectHealthy();
  });

  const except = {
    console: "it cannot ask NATS who is connected, so it takes the service for down",
  };

  it("a frozen renderer", async () => {
    const renderer = places.plane.process("renderer");
    onTestFinished(() => renderer.thaw());
    renderer.freeze();
    await places.expectProblem("service-unresponsive", "no instance answers in time", { except });
    await places.page.locator(".needs li", { hasText: "restart it if it hangs" }).waitFor();
    renderer.thaw();
    await places.expectHealthy();
  });

  it("a frozen flow-keeper", async () => {
    const keeper = places.plane.process("flow-keeper");
    onTestFinished(() => keeper.thaw());
    keeper.freeze();
    await places.expectProblem("flows-unresponsive", "no instance answers in time", { except });
    keeper.thaw();
    await places.expectHealthy();
  });
});
