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
  it("tells the registrars for how long a Hello has waited for its turn", () => {
    const bench = synced();
    const step = bench.step.bind(bench);
    const turns = [];
    bench.step = (message) => (message.kind === "again" ? turns.push(message) : step(message));
    for (let count = 0; count < 9; count += 1) bench.hello();
    bench.wait(20_000);
    expect(reportedStallMs(bench)).toBe(0);
    bench.step = step;
    for (const turn of turns) step(turn);
    bench.wait(5_000);
    expect(reportedStallMs(bench)).toBeGreaterThan(0);
  });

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

describe("a host that serves", () => {
  const SERVING = { inventory: { services: ["shop/web"] } };
  const leases = (bench: Bench) =>
    bench
      .all("publish")
      .filter(({ subject }) => subject === bench.names.lease)
      .map(({ payload }) => fromBinary(LeaseBatchSchema, payload));

  it("is asked for a heartbeat every 3 s, unlike the others", () => {
    const intervals = [SERVING, {}].map((hello) => {
      const bench = Bench.ready();
      bench.hello("web-1", hello);
      return bench.last("web-1", "helloAck").body.value;
    });
    expect(intervals).toMatchObject([
      { heartbeatIntervalMs: 3000, pulseIntervalMs: 10_000 },
      { heartbeatIntervalMs: 10_000, pulseIntervalMs: 0 },
    ]);
  });

  it.each([
    [false, 10],
    [true, 3],
  ])(
    "gets a pulse for each heartbeat only if its agent does not follow the pulse interval (%#)",
    (followsPulseInterval, least) => {
      const bench = Bench.ready();
      const session = bench.hello("web-1", { ...SERVING, followsPulseInterval });
      bench.effects = [];
      for (let beat = 0; beat < 10; beat += 1) {
        bench.wait(3000);
        bench.up("web-1", session, { case: "heartbeat", value: {} });
      }
      const pulses = bench.downs().filter(({ body }) => body.case === "pulse");
      expect(pulses.length - least).toBeOneOf([0, 1, 2, 3]);
    },
  );

  it("is reported as stopped at its Farewell, and is not reported as heard afterwards", () => {
    const bench = Bench.ready();
    const session = bench.hello("web-1", SERVING);
    bench.effects = [];
    bench.up("web-1", session, { case: "farewell", value: {} });
    bench.wait(3000);
    expect(leases(bench)).toMatchObject([{ serving: ["web-1"], stopped: ["web-1"] }]);
  });
});
