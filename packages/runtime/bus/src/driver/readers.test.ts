import type { Inbox, Message } from "@ringwall/actor";
import { eventually, startNats } from "@ringwall/test-server";
import { describe, expect, it } from "vitest";
import { connectBus, ensureTopology } from "../index.ts";
import { Readers } from "./readers.ts";

const RECORDS = 800;
const RECORD_BYTES = 100 * 1024;

describe("a reader whose mailbox is full", () => {
  it("applies backpressure to the server and loses no records", async () => {
    const nats = await startNats();
    const bus = await connectBus({ ...nats.access, name: "test" });
    await ensureTopology(bus);
    for (let i = 0; i < RECORDS; i += 1) {
      await bus.nc.request(bus.names.versions, new Uint8Array(RECORD_BYTES));
    }
    const sequences: number[] = [];
    const waiting: (() => void)[] = [];
    let full = true;
    const inbox: Inbox = {
      get full() {
        return full;
      },
      deliver: (message: Message) => {
        if (message.kind === "record") sequences.push(message.record.sequence);
      },
      whenRoom: (call) => {
        if (full) {
          waiting.push(call);
        } else {
          call();
        }
      },
    };
    const readers = new Readers(bus, inbox, "test");
    readers.follow({ kind: "follow", reader: "r", stream: "VERSIONS", filters: [], from: "all" });
    await eventually("the first flow control request", () => waiting.length > 0);
    const held = await eventually(
      "a standstill",
      async () => {
        const before = sequences.length;
        await new Promise((resolve) => setTimeout(resolve, 500));
        return sequences.length === before ? before : -1;
      },
      (count) => count >= 0,
    );
    expect(held).toBeLessThan(RECORDS / 2);
    full = false;
    for (const call of waiting.splice(0)) call();
    await eventually("all records", () => sequences.length === RECORDS);
    expect(sequences).toEqual(Array.from({ length: RECORDS }, (_, i) => i + 1));
    readers.close();
    await bus.close();
    await nats.stop();
  });
});

describe("a reader that checks its stream after a reconnect", () => {
  it("is not lost when a record arrives before the stream info does", async () => {
    const nats = await startNats();
    const bus = await connectBus({ ...nats.access, name: "test" });
    await ensureTopology(bus);
    const seen: Message[] = [];
    const inbox: Inbox = {
      full: false,
      deliver: (message) => seen.push(message),
      whenRoom: (call) => call(),
    };
    const records = () => seen.filter(({ kind }) => kind === "record").length;
    const store = () => bus.nc.request(bus.names.versions, new Uint8Array(1));
    let looks = 0;
    const answered = Promise.withResolvers<void>();
    const { streams } = bus.jsm;
    const info = streams.info.bind(streams);
    streams.info = async (...parts) => {
      const answer = await info(...parts);
      looks += 1;
      if (looks === 3) {
        // During the second check after the reconnect, a record is stored and delivered.
        await store();
        await eventually("the delivery", () => records() === 2);
        answered.resolve();
      }
      return answer;
    };
    const readers = new Readers(bus, inbox, "test");
    await store();
    readers.follow({ kind: "follow", reader: "r", stream: "VERSIONS", filters: [], from: "all" });
    await eventually("the first record", () => records() === 1);
    readers.restartAll();
    await answered.promise;
    await store();
    await eventually("the last record", () => records() === 3);
    expect(seen.filter(({ kind }) => kind === "reader-lost")).toEqual([]);
    readers.close();
    await bus.close();
    await nats.stop();
  });
});

describe("readers that start together", () => {
  it("share one STREAM.INFO request", async () => {
    const nats = await startNats();
    const bus = await connectBus({ ...nats.access, name: "test" });
    await ensureTopology(bus);
    const { streams } = bus.jsm;
    const info = streams.info.bind(streams);
    let looks = 0;
    streams.info = (...parts) => {
      looks += 1;
      return info(...parts);
    };
    const seen: Message[] = [];
    const inbox: Inbox = {
      full: false,
      deliver: (message) => seen.push(message),
      whenRoom: (call) => call(),
    };
    const readers = new Readers(bus, inbox, "test");
    const what = { kind: "follow", stream: "VERSIONS", filters: [], from: "all" } as const;
    for (const reader of ["a", "b", "c"]) readers.follow({ ...what, reader });
    await eventually("their ends", () => seen.length === 3);
    expect(seen.map(({ kind }) => kind)).toEqual(["caught-up", "caught-up", "caught-up"]);
    expect(looks).toBe(1);
    readers.close();
    await bus.close();
    await nats.stop();
  });
});
