import { create, fromBinary } from "@bufbuild/protobuf";
import { DAY_S } from "@ringwall/analysis";
import { partitionOf } from "@ringwall/streams";
import { derivedSeed, seededRandom } from "@ringwall/testkit";
import { FlowCheckVerdict, FlowPageSchema, StoreFlowsResponseSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { storeRequest } from "./testing/counted-host.ts";
import { CALLED, FlowWorld, ROLES } from "./testing/flow-world.ts";

const HOUR_MS = 3_600_000;
const CALLERS = ROLES.slice(0, 4);

/**
 * Returns the seeds to run: only `RINGWALL_SEED` if set, otherwise 1 to `RINGWALL_SEEDS` (default
 * `usual`).
 */
function seedsOf(usual: number): number[] {
  const { RINGWALL_SEED: only, RINGWALL_SEEDS: many } = process.env;
  if (only !== undefined) return [Number(only)];
  return Array.from({ length: Number(many ?? usual) }, (_, index) => index + 1);
}

/** Number of drafts, across all seeds, that excluded a caller and were reported as safe. */
let safe = 0;

describe("flow-keepers", () => {
  it("return the verdicts safe, unsafe and unknown correctly", () => {
    const world = new FlowWorld(1);
    world.call("web", "db");
    for (let minute = 0; minute < 70; minute += 1) world.pass();
    expect(world.check(["web"], HOUR_MS)).toMatchObject({ verdict: FlowCheckVerdict.SAFE });
    expect(world.check(["batch"], 2 * HOUR_MS)).toMatchObject({
      verdict: FlowCheckVerdict.UNSAFE,
      broken: [{ workload: "db", caller: { workload: "web", labels: { role: "web" } } }],
    });
    expect(world.check(["web"], 24 * HOUR_MS)).toMatchObject({
      verdict: FlowCheckVerdict.UNKNOWN,
      missing: [{ reason: "no flow data exists for this period" }, {}],
    });
    // Hosts have not reported the last few minutes yet, so an absence of flows there proves
    // nothing.
    expect(world.check(["batch"], 120_000)).toMatchObject({
      verdict: FlowCheckVerdict.UNSPECIFIED,
      error: { code: "invalid" },
    });
    world.bus.wipe(["FLOWS"]);
    world.bus.run(5_000);
    expect(world.check(["web"], HOUR_MS)).toMatchObject({ verdict: FlowCheckVerdict.UNKNOWN });
  });

  it("reject pages for days outside the retention window", () => {
    const world = new FlowWorld(1);
    const subject = world.bus.names.internal("flow.store", partitionOf("db"));
    const today = Math.floor(world.nowS / DAY_S);
    const codes = [today - 15, today - 14, today + 1, today + 2].map((day) => {
      const page = create(FlowPageSchema, { day, id: 1n, parts: 1 });
      const answer = world.bus.request(subject, storeRequest("db", page));
      world.bus.run(5_000);
      return fromBinary(StoreFlowsResponseSchema, answer.payload ?? new Uint8Array()).error?.code;
    });
    expect(codes).toEqual(["invalid", undefined, undefined, "invalid"]);
  });

  it("aggregate connections by caller, with and without a caller filter", () => {
    const world = new FlowWorld(1);
    for (const role of ["web", "web", "batch"]) world.call(role, "db");
    for (let minute = 0; minute < 5; minute += 1) world.pass();
    expect(world.groups()).toEqual([
      ["web", "db", 2],
      ["batch", "db", 1],
    ]);
    expect(world.groups(["batch", "cron"])).toEqual([["batch", "db", 1]]);
  });

  it.each(seedsOf(6))(
    "never report a draft as safe if it blocks a past connection, despite faults (seed %i)",
    (seed) => {
      const random = seededRandom(derivedSeed(seed, "flows"));
      const pick = <Item>(items: readonly Item[]) => items[Math.floor(random() * items.length)];
      const world = new FlowWorld(seed);
      world.bus.setFaults({ crash: 0.0005, restartMs: 90_000, lose: 0.05, loseAck: 0.02 });
      for (let minute = 0; minute < 240; minute += 1) {
        // A new caller starts every hour. Excluding it is safe until its first call and unsafe from
        // then on.
        const callers = CALLERS.slice(0, 1 + Math.floor(minute / 60));
        if (random() < 0.3) world.call(pick(callers) ?? "", pick(CALLED) ?? "");
        if (random() < 0.01) world.swap(pick(CALLERS) ?? "", pick(CALLERS) ?? "");
        // Keep faults short. If a host is almost always unreachable, no draft is ever reported as
        // safe.
        if (random() < 0.015) world.setOffline(pick(CALLED) ?? "", true);
        if (random() < 0.016) world.setKilled(pick(CALLED) ?? "", true);
        if (random() < 0.012) world.setFull(pick(CALLED) ?? "", true);
        if (random() < 0.3) world.setOffline(pick(CALLED) ?? "", false);
        if (random() < 0.3) world.setKilled(pick(CALLED) ?? "", false);
        if (random() < 0.3) world.setFull(pick(CALLED) ?? "", false);
        world.pass(() => random() < 0.3);
        if (minute % 10 !== 9) continue;
        // A lost page is most likely to hide the newest caller, so often exclude exactly that one.
        const known = callers.slice(0, -1);
        const allowed = random() < 0.5 ? known : CALLERS.filter(() => random() < 0.8);
        if (allowed.length === 0) continue;
        const withinMs = Math.ceil(4 + random() * 36) * 60_000;
        const askedS = world.nowS;
        const answer = world.check(allowed, withinMs);
        if (answer?.verdict !== FlowCheckVerdict.SAFE) continue;
        if (allowed.length < CALLERS.length) safe += 1;
        const broken = world.calls.filter(
          ({ role, atS }) =>
            !allowed.some((each) => each === role) &&
            atS >= askedS + 1 - withinMs / 1_000 &&
            atS <= Number(answer.untilUnixS),
        );
        expect(broken, `seed ${seed}, minute ${minute}`).toEqual([]);
      }
    },
  );

  it("report some restrictive drafts as safe despite faults", () => {
    if (process.env.RINGWALL_SEED === undefined) expect(safe).toBeGreaterThan(0);
  });
});
