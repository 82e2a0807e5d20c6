import { EventEmitter } from "node:events";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { type Bus, connectBus } from "@ringwall/bus/client";
import { Tab } from "@ringwall/console-server";
import { eventually, type NatsServer, startNats } from "@ringwall/test-server";
import {
  ConsoleFrameSchema,
  PageCallKind,
  PageFrameSchema,
  WatchCreditSchema,
  WatchFrameSchema,
  WatchResponseSchema,
  WatchVersionsRequestSchema,
} from "@ringwall/wire";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { WebSocket } from "ws";
import { BusOperator } from "./bus-operator.ts";

const FRAMES = 50;
const CREDIT = "rw.api.watch.credit.version-test";

/** A socket that completes a send only when the test calls `take()`. */
class SlowSocket extends EventEmitter {
  readonly isPaused = false;
  readonly frames: Uint8Array[] = [];
  #taken: (() => void) | undefined;

  send(frame: Uint8Array, taken: () => void): void {
    this.frames.push(frame);
    this.#taken = taken;
  }

  take(): void {
    const taken = this.#taken;
    this.#taken = undefined;
    taken?.();
  }
}

let nats: NatsServer;
let bus: Bus;
/** The credits that the console granted, in frames. */
const grants: number[] = [];
let sent = 0;

beforeAll(async () => {
  nats = await startNats();
  bus = await connectBus({ ...nats.access, name: "test" });
  let inbox = "";
  const answer = { watchId: "1", creditSubject: CREDIT };
  const response = toBinary(WatchResponseSchema, create(WatchResponseSchema, answer));
  bus.nc.subscribe("rw.api.version.watch", {
    callback: (_error, message) => {
      inbox = fromBinary(WatchVersionsRequestSchema, message.data).inbox;
      message.respond(response);
    },
  });
  bus.nc.subscribe(CREDIT, {
    callback: (_error, message) => {
      const { frames } = fromBinary(WatchCreditSchema, message.data);
      grants.push(frames);
      message.respond(response);
      for (let left = frames; left > 0 && sent < FRAMES; left -= 1) {
        sent += 1;
        const body = { case: "endOfSnapshot", value: true } as const;
        const frame = create(WatchFrameSchema, { seq: BigInt(sent), body });
        bus.nc.publish(inbox, toBinary(WatchFrameSchema, frame));
      }
    },
  });
});
afterAll(async () => {
  await bus.close();
  await nats.stop();
});

it("a slow console tab applies backpressure to a stream and loses no frames", async () => {
  const socket = new SlowSocket();
  // SlowSocket implements every part of WebSocket that Tab uses.
  new Tab(socket as unknown as WebSocket, new BusOperator(bus));
  const value = { verb: "version.watch", kind: PageCallKind.FOLLOW };
  const begin = create(PageFrameSchema, { call: 1, body: { case: "begin", value } });
  socket.emit("message", Buffer.from(toBinary(PageFrameSchema, begin)));
  await eventually("the console takes no more", () => grants.at(-1) === 0);
  expect(socket.frames).toHaveLength(1);
  expect(sent).toBeLessThan(FRAMES);
  await eventually("every frame", () => {
    socket.take();
    return socket.frames.length === FRAMES;
  });
  const seen = socket.frames.map((frame) => {
    const { body } = fromBinary(ConsoleFrameSchema, frame);
    return body.case === "answer" ? Number(fromBinary(WatchFrameSchema, body.value).seq) : 0;
  });
  expect(seen).toEqual(Array.from({ length: FRAMES }, (_, index) => index + 1));
  socket.emit("close");
});
