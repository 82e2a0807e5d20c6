import { create, toBinary } from "@bufbuild/protobuf";
import { startNats } from "@ringwall/test-server";
import { ServiceStatusResponseSchema } from "@ringwall/wire";
import { expect, it, onTestFinished } from "vitest";
import { connectBus } from "../connection/connect.ts";
import { awaitSlowServices } from "./survey-services.ts";

it("tells a slow service and a frozen one from one that is down", { timeout: 60_000 }, async () => {
  const nats = await startNats();
  const bus = await connectBus({ ...nats.access, name: "test" });
  onTestFinished(() => bus.close().finally(() => nats.stop()));
  for (const name of ["slow", "frozen"])
    bus.nc.subscribe(`$SRV.PING.rw-${name}`, { callback: () => undefined });
  const status = (service: string) =>
    toBinary(ServiceStatusResponseSchema, create(ServiceStatusResponseSchema, { service }));
  bus.nc.subscribe(bus.names.api("service.status"), {
    callback: (_, message) => {
      message.respond(status("quick"));
      setTimeout(() => message.respond(status("slow")), 800);
    },
  });
  const { services, unresponsive } = await awaitSlowServices(bus, [], ["down", "frozen", "slow"]);
  expect(services.map(({ service }) => service)).toEqual(["quick", "slow"]);
  expect(unresponsive).toEqual(["frozen"]);
});
