import { create, toBinary } from "@bufbuild/protobuf";
import { startNats } from "@ringwall/test-server";
import { ServiceStatusResponseSchema } from "@ringwall/wire";
import { expect, it, onTestFinished } from "vitest";
import { connectBus } from "../connection/connect.ts";
import { awaitSlowServices } from "./survey-services.ts";

it("tells slow and frozen instances from those that are down", { timeout: 60_000 }, async () => {
  const nats = await startNats();
  const bus = await connectBus({ ...nats.access, name: "test" });
  onTestFinished(() => bus.close().finally(() => nats.stop()));
  const serve = (service: string, instance: string, delayMs?: number, peers: string[] = []) => {
    const status = create(ServiceStatusResponseSchema, { service, instance, ready: true, peers });
    const ping = `$SRV.PING.rw-${service}`;
    const answer = toBinary(ServiceStatusResponseSchema, status);
    for (const subject of [bus.names.api("service.status"), ping, `${ping}.${instance}`]) {
      bus.nc.subscribe(subject, {
        callback: (_, message) => {
          if (delayMs !== undefined) setTimeout(() => message.respond(answer), delayMs);
        },
      });
    }
  };
  serve("mixed", "quick", 0, ["slow", "frozen", "gone"]);
  serve("mixed", "slow", 800);
  serve("mixed", "frozen");
  serve("slow", "only", 800);
  serve("frozen", "only");
  expect(await awaitSlowServices(bus, ["down", "frozen", "mixed", "slow"])).toMatchObject({
    services: [{ instance: "quick" }, { instance: "slow" }, { service: "slow" }],
    unresponsive: ["frozen"],
    hungInstances: [{ service: "mixed", instance: "frozen" }],
  });
});
