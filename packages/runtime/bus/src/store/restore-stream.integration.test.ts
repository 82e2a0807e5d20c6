import { Readable } from "node:stream";
import { startNats } from "@ringwall/test-server";
import { expect, it, onTestFinished, vi } from "vitest";
import { connectBus } from "../connection/connect.ts";
import { restoreStream } from "./restore-stream.ts";

it("uploads each chunk once if the receiver's subscription arrives late", async () => {
  const nats = await startNats();
  onTestFinished(() => nats.stop());
  const bus = await connectBus({ ...nats.access, name: "test" });
  onTestFinished(() => bus.close());
  const { nc } = bus;
  const subject = bus.names.internal("upload");
  const state = { first_seq: 1, last_seq: 2 };
  const received: string[] = [];
  const subscribe = () =>
    nc.subscribe(subject, {
      callback(_error, message) {
        received.push(message.string());
        message.respond(message.data.length > 0 ? "" : JSON.stringify({ state }));
      },
    });
  const request = nc.request.bind(nc);
  vi.spyOn(nc, "request")
    .mockResolvedValueOnce({ json: () => ({ deliver_subject: subject }) })
    .mockImplementationOnce((...args) => request(...args).finally(subscribe));

  const stream = { config: { name: "late" }, state, created: new Date(0).toISOString() };
  const chunks = Readable.from([Buffer.from("a"), Buffer.from("b")]);
  expect(await restoreStream(nc, stream, chunks)).toEqual(state);
  expect(received).toEqual(["a", "b", ""]);
});
