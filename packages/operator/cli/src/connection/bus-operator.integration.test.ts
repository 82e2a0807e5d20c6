import { create, toBinary } from "@bufbuild/protobuf";
import { connectBus } from "@ringwall/bus/client";
import { type NatsServer, startNats } from "@ringwall/test-server";
import { ServiceStatusResponseSchema } from "@ringwall/wire";
import { afterAll, beforeAll, expect, it } from "vitest";
import { BusOperator } from "./bus-operator.ts";

let nats: NatsServer;
beforeAll(async () => {
  nats = await startNats();
});
afterAll(() => nats.stop());

it.each([
  ["token.revoke", "see `ringwall doctor`"],
  ["token.list", "`ringwall status` shows"],
  ["audit.list", "`ringwall status` shows"],
  ["agent.revocations", "`ringwall status` shows"],
] as const)("while NATS rejects writes, a timeout of %s has the hint: %s", async (verb, hint) => {
  const bus = await connectBus({ ...nats.access, name: "cli" });
  await using operator = new BusOperator(bus);
  const status = create(ServiceStatusResponseSchema, {
    service: "registrar",
    release: "0.9.0",
    reason: "NATS rejects writes",
    refusedWrites: ["NATS rejects writes"],
  });
  bus.nc.subscribe(bus.names.api("service.status"), {
    callback: (_error, message) =>
      void message.respond(toBinary(ServiceStatusResponseSchema, status)),
  });
  // A subscriber that never responds.
  bus.nc.subscribe(bus.names.api(verb));
  await expect(operator.call(verb, {}, { timeoutMs: 50 })).rejects.toMatchObject({
    details: { hint: expect.stringContaining(hint) },
  });
});
