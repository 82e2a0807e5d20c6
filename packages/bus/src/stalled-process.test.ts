import type { Message } from "@ringwall/actor";
import { type NatsServer, startNats } from "@ringwall/test-server";
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { ACK_TIMEOUT_MS } from "./acknowledgements.ts";
import { Readers } from "./driver/readers.ts";
import { type Bus, connectBus, ensureTopology } from "./index.ts";

let nats: NatsServer;
let bus: Bus;
beforeAll(async () => {
  nats = await startNats();
  bus = await connectBus({ ...nats.access, name: "test" });
  await ensureTopology(bus);
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});
afterAll(async () => {
  await bus.close();
  await nats.stop();
});

/** Moves the clock on, and runs the timers before the socket is read, as Node does. */
function stall(): void {
  vi.spyOn(performance, "now").mockReturnValue(performance.now() + 4 * ACK_TIMEOUT_MS);
  vi.runOnlyPendingTimers();
}

describe("a process that was stalled", () => {
  it("still accepts the acknowledgement of its write", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout"] });
    const answer = bus.acknowledgements.publish(bus.names.version(0), new Uint8Array(1), {});
    stall();
    expect((await answer).json()).toMatchObject({ seq: 1 });
  });

  it("keeps the consumers of its readers", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    const { promise: caughtUp, resolve: deliver } = Promise.withResolvers<Message>();
    const readers = new Readers(bus, { full: false, deliver, whenRoom: (call) => call() }, "test");
    readers.follow({ kind: "follow", reader: "r", stream: "CONFIG", filters: [], from: "all" });
    await caughtUp;
    const deleted = vi.spyOn(bus.jsm.consumers, "delete");
    stall();
    expect(deleted).not.toHaveBeenCalled();
    readers.close();
  });
});
