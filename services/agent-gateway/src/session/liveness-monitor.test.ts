import { fromBinary } from "@bufbuild/protobuf";
import { urgent } from "@ringwall/actor";
import { AgentState, LeaseBatchSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { Bench } from "../testing/bench.ts";
import { GuestScene, sharePages, syncedGuests } from "../testing/guest-scene.ts";
import { A, B, synced } from "../testing/scenes.ts";

/** Blocks the gateway, then runs each overdue timer once. */
function stall(bench: Bench, ms: number): void {
  bench.pass(ms);
  bench.wait(0);
}

function reportedStallMs(bench: Bench): number {
  return bench
    .all("publish")
    .filter(({ subject }) => subject === bench.names.lease)
    .reduce((sum, { payload }) => sum + fromBinary(LeaseBatchSchema, payload).stalledMs, 0);
}

describe("a gateway that is behind", () => {
  it("ends a session only after the agent was silent while the gateway could receive", () => {
    const bench = synced();
    stall(bench, 60_000);
    bench.wait(20_000);
    expect(bench.state()).toBe(AgentState.SYNCED);
    bench.wait(21_000);
    expect(bench.state()).toBe(AgentState.OFFLINE);
  });

  it("sends a pulse in each heartbeat interval, although its timers are late", () => {
    const bench = synced();
    bench.wait(6000);
    bench.effects = [];
    for (let pass = 0; pass < 4; pass += 1) stall(bench, 5000);
    expect(bench.downs().map(({ body }) => body.case)).toEqual(["pulse", "pulse"]);
  });

  it("sends its beacons, pulses and lease batches ahead of the mailbox", () => {
    const bench = synced();
    bench.wait(1000);
    const timers = bench.all("timer").filter(({ id }) => id.startsWith(urgent("")));
    bench.effects = [];
    bench.pass(10_000);
    for (const { id } of timers) bench.step({ kind: "timer", id });
    expect(bench.downs()).toHaveLength(1);
    expect(bench.all("publish").map(({ subject }) => subject)).toEqual(
      expect.arrayContaining([bench.names.gatewaySession, bench.names.lease]),
    );
  });

  it("opens no second session for a repeated Hello that waited in its mailbox", () => {
    const bench = Bench.ready();
    const session = bench.hello();
    stall(bench, 10_000);
    bench.pass(10_000);
    expect(bench.hello()).toBe(session);
  });

  it("does not repeat a push whose acknowledgement waits behind a heartbeat", () => {
    const scene = syncedGuests(A, ["vm-1"]);
    scene.render(B, ["vm-1"]);
    stall(scene.bench, 20_000);
    scene.up({ case: "heartbeat", value: {} });
    expect(scene.pushes()).toHaveLength(1);
  });

  it("does not show another gateway's agents as offline", () => {
    const scene = new GuestScene("gw2");
    const other = new GuestScene();
    for (const each of [scene, other]) {
      each.admit("vm-1");
      each.render(A, ["vm-1"]);
    }
    other.hello();
    other.settle();
    sharePages(other, scene);
    stall(scene.bench, 60_000);
    expect(scene.bench.state("vm-1")).not.toBe(AgentState.OFFLINE);
    scene.bench.wait(60_000);
    expect(scene.bench.state("vm-1")).toBe(AgentState.OFFLINE);
  });

  it("tells the registrar for how long it was loading or stalled", () => {
    const bench = new Bench();
    bench.step({ kind: "start" });
    bench.wait(60_000);
    bench.read();
    bench.wait(60_000);
    expect(reportedStallMs(bench)).toBe(60_000);
    stall(bench, 21_250);
    expect(reportedStallMs(bench)).toBe(80_000);
  });
});
