import type { Message } from "@ringwall/actor";
import { type NatsServer, startNats } from "@ringwall/test-server";
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { Readers } from "../driver/readers.ts";
import { type Bus, connectBus, ensureTopology } from "../index.ts";
import { ACK_TIMEOUT_MS } from "./acknowledgements.ts";
import { extendTimeoutsByStalls } from "./request-timeouts.ts";

let nats: NatsServer;
let bus: Bus;
beforeAll(async () => {
  nats = await startNats();
  bus = await connectBus({ ...nats.access, name: "test" });
  await ensureTopology(bus);
  extendTimeoutsByStalls(bus.nc);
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
  vi.advanceTimersToNextTimer();
}

describe("a process that was stalled", () => {
  it("still accepts the acknowledgement of its write", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout"] });
    const answer = bus.acknowledgements.publish(bus.names.versions, new Uint8Array(1), {});
    stall();
    expect((await answer).json()).toMatchObject({ seq: 1 });
  });

  it("still accepts the answer to its read", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    const answer = bus.streamInfo("rw-CONFIG");
    stall();
    expect((await answer).config.name).toBe("rw-CONFIG");
  });

  it("gives up an unanswered request once it runs normally again", async () => {
    bus.nc.subscribe("silent", { callback: () => undefined });
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    const answer = bus.nc.request("silent", "", { timeout: 100 });
    stall();
    vi.advanceTimersToNextTimer();
    await expect(answer).rejects.toThrow("timeout");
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
