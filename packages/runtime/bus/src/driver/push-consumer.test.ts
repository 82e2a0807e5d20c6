import { millis } from "@nats-io/nats-core";
import type { Message } from "@ringwall/actor";
import { keysIn } from "@ringwall/keys";
import { eventually, type NatsServer, startNats } from "@ringwall/test-server";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { type Bus, connectBus, ensureTopology } from "../index.ts";
import { PushConsumer } from "./push-consumer.ts";
import { Readers } from "./readers.ts";

const STREAM = "rw-VERSIONS";

let nats: NatsServer;
let admin: Bus;
/** Has only a service's permissions. */
let bus: Bus;
let seen: Message[];
const inbox = {
  full: false,
  deliver: (message: Message) => void seen.push(message),
  whenRoom: (call: () => void) => call(),
};

beforeEach(async () => {
  nats = await startNats();
  admin = await connectBus({ ...nats.access, name: "admin" });
  await ensureTopology(admin);
  bus = await connectBus({
    url: nats.url,
    keys: keysIn(nats.keysOf("renderer")),
    name: "renderer",
  });
  seen = [];
});

afterEach(async () => {
  vi.restoreAllMocks();
  await Promise.all([bus.close(), admin.close()]);
  await nats.stop();
});

describe("a quiet consumer", () => {
  /** Returns a function that checks the consumer once, with no time passing, and says if it broke. */
  async function open(): Promise<() => Promise<boolean>> {
    const events = { message: vi.fn(), idle: vi.fn(), broken: vi.fn(), denied: vi.fn() };
    const options = { stream: STREAM, name: "quiet", selection: {}, isQuiet: true };
    const consumer = new PushConsumer(bus, inbox, options, events);
    await consumer.created;
    return async () => {
      consumer.check({ isOverdue: () => false, probes: true });
      await bus.nc.flush();
      return events.broken.mock.calls.length > 0;
    };
  }

  it.each([
    ["the consumer", () => admin.jsm.consumers.delete(STREAM, "quiet")],
    ["its stream", () => admin.jsm.streams.delete(STREAM)],
  ])("is found broken by the first probe after the deletion of %s", async (_, remove) => {
    const isBroken = await open();
    expect(await isBroken()).toBe(false);
    await remove();
    expect(await isBroken()).toBe(true);
  });

  it("is found broken by the first check after a reconnect, which may have lost a record", async () => {
    const isBroken = await open();
    await new Promise<void>((resolve) => {
      bus.onReconnect(resolve);
      bus.reconnect();
    });
    expect(await isBroken()).toBe(true);
  });
});

describe("an idle reader", () => {
  const store = () => admin.nc.request(admin.names.versions, new Uint8Array(1));
  const sequences = () => seen.flatMap((each) => ("record" in each ? each.record.sequence : []));

  async function consumers() {
    const all = await admin.jsm.consumers.list(STREAM).next();
    return all.map(({ name, config }) => ({ name, ms: millis(config.idle_heartbeat ?? 0) }));
  }

  function follow(): Disposable {
    const readers = new Readers(bus, inbox, "test");
    readers.follow({ kind: "follow", reader: "r", stream: "VERSIONS", filters: [], from: "all" });
    return { [Symbol.dispose]: () => readers.close() };
  }

  it("changes to a quiet consumer, and misses no record when that is deleted", async () => {
    await store();
    using _reader = follow();
    const [quiet] = await eventually("a quiet consumer", consumers, ([one]) => one?.ms === 10_000);
    await store();
    await admin.jsm.consumers.delete(STREAM, quiet?.name ?? "");
    await store();
    await eventually("the last record", () => sequences().includes(3));
    expect(sequences()).toEqual([1, 2, 3]);
    expect(seen.filter(({ kind }) => kind !== "record")).toMatchObject([{ kind: "caught-up" }]);
  });

  it("keeps its heartbeats in a cluster, where a stream can be replicated at any time", async () => {
    Object.assign(bus.nc.info ?? {}, { cluster: "ringwall" });
    const add = vi.spyOn(bus.jsm.consumers, "add");
    let heartbeats = 0;
    admin.nc.subscribe(`${bus.inboxPrefix}.>`, {
      callback: (_, { headers }) => {
        if (headers?.code === 100) heartbeats += 1;
      },
    });
    using _reader = follow();
    await eventually("seven heartbeats", () => heartbeats >= 7);
    expect(new Set(add.mock.calls.map(([, each]) => millis(each.idle_heartbeat ?? 0)))).toEqual(
      new Set([1000]),
    );
  });
});
