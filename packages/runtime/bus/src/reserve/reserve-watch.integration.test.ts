import { eventually, startNats } from "@ringwall/test-server";
import { expect, it, onTestFinished } from "vitest";
import { Readers } from "../driver/readers.ts";
import { connectBus, ensureTopology } from "../index.ts";
import { writeReserveState } from "./reserve-state.ts";
import { ReserveWatch } from "./reserve-watch.ts";

const DEADLINE_MS = 60_000;

/** Returns a watch that has stopped reading, and a function that polls until a condition holds. */
async function start() {
  const nats = await startNats();
  onTestFinished(() => nats.stop());
  const bus = await connectBus({ ...nats.access, name: "test" });
  onTestFinished(() => bus.close());
  await ensureTopology(bus);
  const inbox = { full: false, deliver: () => undefined, whenRoom: () => undefined };
  const readers = new Readers(bus, inbox, "test");
  onTestFinished(() => readers.close());
  const watch = new ReserveWatch(bus);
  watch.attach(readers);
  const pollUntil = (what: string, isMet: () => boolean) => {
    const poll = () => {
      watch.poll();
      return isMet();
    };
    return eventually(what, poll, Boolean, DEADLINE_MS);
  };
  await pollUntil("the end of the reads", () => watch.isStillKept);
  return { bus, watch, pollUntil };
}

it("notices a request for the reserve, and a state that vanishes without a record", async () => {
  const { bus, watch, pollUntil } = await start();
  await writeReserveState(bus, "wanted");
  await pollUntil("the request", () => watch.isInUse);
  expect(watch.isStillKept).toBe(false);

  await bus.jsm.streams.purge(bus.names.stream("OWNERS"));
  await pollUntil("the end of the reads", () => watch.isStillKept);
  expect(watch.isInUse).toBe(false);
}, 180_000);

it("follows the key again after OWNERS was lost", async () => {
  const { bus, watch, pollUntil } = await start();
  await bus.jsm.streams.delete(bus.names.stream("OWNERS"));
  await ensureTopology(bus);
  await writeReserveState(bus, "wanted");
  await pollUntil("the request", () => watch.isInUse);

  await writeReserveState(bus, "kept");
  await pollUntil("the end of the reads", () => watch.isStillKept);
  expect(watch.isInUse).toBe(false);
}, 180_000);
