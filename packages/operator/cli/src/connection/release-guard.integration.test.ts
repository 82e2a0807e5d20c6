import { create, toBinary } from "@bufbuild/protobuf";
import { type Bus, connectBus } from "@ringwall/bus/client";
import { findOperations } from "@ringwall/keys";
import { type NatsServer, startNats } from "@ringwall/test-server";
import { type CallName, ServiceStatusResponseSchema } from "@ringwall/wire";
import { afterAll, beforeAll, expect, it } from "vitest";
import { BusOperator } from "./bus-operator.ts";

// The table of operations has one name that is no call, and that is a read.
const WRITES = findOperations(({ effect }) => effect === "write") as CallName[];

let nats: NatsServer;
beforeAll(async () => {
  nats = await startNats();
});
afterAll(() => nats.stop());

interface Instance {
  readonly instance: string;
  readonly release: string;
  readonly peers?: string[];
  /** It handles no request until this has resolved. */
  readonly busyUntil?: Promise<unknown>;
}

/** Answers for one renderer, in the order of the requests. */
function serve(bus: Bus, { busyUntil, ...fields }: Instance): void {
  const status = create(ServiceStatusResponseSchema, {
    ...fields,
    service: "renderer",
    ready: true,
  });
  const payload = toBinary(ServiceStatusResponseSchema, status);
  const ping = "$SRV.PING.rw-renderer";
  for (const subject of [bus.names.api("service.status"), ping, `${ping}.${fields.instance}`]) {
    bus.nc.subscribe(subject, {
      callback: (_error, message) =>
        void Promise.resolve(busyUntil).then(() => message.respond(payload)),
    });
  }
}

/** Answers all other operations with an empty message, and returns the subjects that were called. */
function recordCalls(bus: Bus): string[] {
  const called: string[] = [];
  bus.nc.subscribe("rw.api.>", {
    callback: (_error, message) => {
      if (message.subject === bus.names.api("service.status")) return;
      called.push(message.subject);
      message.respond();
    },
  });
  return called;
}

it.each([
  ["on one server", undefined],
  ["on a cluster", { note: () => undefined, signal: new AbortController().signal }],
])("%s, only reads and dry runs are sent beside an unsupported service", async (_, repeats) => {
  const bus = await connectBus({ ...nats.access, name: "cli" });
  await using operator = new BusOperator(bus, repeats);
  serve(bus, { instance: "old", release: "0.8.0" });
  const called = recordCalls(bus);
  for (const verb of WRITES)
    await expect(operator.call(verb, {}), verb).rejects.toMatchObject({ code: "refused" });
  await operator.call("config.tree", {});
  await operator.call("config.commit", { dryRun: true });
  expect(called).toEqual(["rw.api.config.tree", "rw.api.config.commit"]);
});

it("waits for a busy standby that another instance names", async () => {
  const bus = await connectBus({ ...nats.access, name: "cli" });
  await using operator = new BusOperator(bus);
  const { promise: busyUntil, resolve } = Promise.withResolvers<void>();
  bus.nc.subscribe("$SRV.PING.rw-renderer.old", { callback: () => resolve() });
  serve(bus, { instance: "new", release: "0.9.0", peers: ["old", "gone"] });
  serve(bus, { instance: "old", release: "0.8.0", busyUntil });
  await expect(operator.call("token.revoke", {})).rejects.toMatchObject({
    details: { lines: ["renderer old is running unsupported release 0.8.0"] },
  });
});

it("writes once the unsupported instance is gone, although another still names it", async () => {
  const bus = await connectBus({ ...nats.access, name: "cli" });
  await using operator = new BusOperator(bus);
  serve(bus, { instance: "new", release: "0.9.0", peers: ["old"] });
  const called = recordCalls(bus);
  await operator.call("token.revoke", {});
  expect(called).toEqual(["rw.api.token.revoke"]);
});
