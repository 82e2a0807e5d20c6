import type { Effect, Message } from "@ringwall/actor";
import { describe, expect, it } from "vitest";
import { SimBus } from "./sim-bus.ts";

const FOLLOW: Effect = {
  kind: "follow",
  reader: "r",
  stream: "VERSIONS",
  filters: [],
  from: "all",
};
const INFO: Effect = { kind: "stream-info", tag: "info", stream: "VERSIONS" };
const APPEND: Effect = {
  kind: "append",
  tag: "append",
  stream: "VERSIONS",
  subject: "rw.version.0",
  payload: new Uint8Array(1),
};

/** Starts an actor that performs the effects concurrently. Returns the messages that it receives. */
function perform(bus: SimBus, name: string, effects: readonly Effect[]): Message[] {
  const seen: Message[] = [];
  const step = (message: Message): Effect[] => {
    if (message.kind === "start") return effects.map((each) => ({ kind: "fork", effects: [each] }));
    seen.push(message);
    return [];
  };
  bus.spawn(name, { create: () => ({ step }) });
  return seen;
}

const kinds = (seen: readonly Message[]) => seen.map(({ kind }) => kind);

describe("a simulated cluster", () => {
  it("keeps a reader on a lagging replica from catching up until it has every record", () => {
    const bus = new SimBus({ seed: 1 });
    perform(bus, "writer", Array(20).fill(APPEND));
    bus.run(100);
    bus.setFaults({ lag: 1, lagMs: 60_000 });
    const seen = perform(bus, "reader", [FOLLOW]);
    bus.run(100);
    expect(seen.length).toBeLessThan(20);
    expect(kinds(seen)).not.toContain("caught-up");
    bus.setFaults({});
    bus.run(60_000);
    expect(kinds(seen)).toEqual([...Array(20).fill("record"), "caught-up"]);
  });

  it("fails reads, and delays appends and new readers, while a stream has no leader", () => {
    const bus = new SimBus({ seed: 1 });
    bus.setLeaderless(["VERSIONS"]);
    const seen = perform(bus, "client", [FOLLOW, INFO, APPEND]);
    bus.run(5000);
    expect(seen).toMatchObject([{ kind: "failed", tag: "info", code: "unavailable" }]);
    bus.setLeaderless([]);
    bus.run(1000);
    expect(kinds(seen).sort()).toEqual(["appended", "caught-up", "failed", "record"]);
  });
});
