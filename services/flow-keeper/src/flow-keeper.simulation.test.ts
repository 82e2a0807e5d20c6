import { create, fromBinary } from "@bufbuild/protobuf";
import { DAY_S } from "@ringwall/flows";
import { partitionOf } from "@ringwall/logs";
import { derivedSeed, seededRandom } from "@ringwall/testkit";
import { FlowCheckVerdict, FlowPageSchema, StoreFlowsResponseSchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { storeRequest } from "./testing/counted-host.ts";
import { CALLED, FlowWorld, ROLES } from "./testing/flow-world.ts";

const HOUR_MS = 3_600_000;
const CALLERS = ROLES.slice(0, 4);

/** Seeds of a test: the usual ones, `RINGWALL_SEEDS` of them, or the one of `RINGWALL_SEED`. */
function seedsOf(usual: number): number[] {
  const { RINGWALL_SEED: only, RINGWALL_SEEDS: many } = process.env;
  if (only !== undefined) return [Number(only)];
  return Array.from({ length: Number(many ?? usual) }, (_, index) => index + 1);
}

/** Drafts that shut somebody out and were said to be safe, by all seeds. */
let safe = 0;

describe("flow-keepers", () => {
  it("say safe, unsafe and unknown when that is so", () => {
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
      missing: [{ reason: "there is no record of this time" }, {}],
    });
    // Of the last minutes hosts have told nothing yet: that nobody was seen is no evidence.
    expect(world.check(["batch"], 120_000)).toMatchObject({
      ...{ verdict: FlowCheckVerdict.UNSPECIFIED, error: { code: "invalid" } },
    });
    world.bus.wipe(["FLOWS"]);
    world.bus.run(5_000);
    expect(world.check(["web"], HOUR_MS)).toMatchObject({ verdict: FlowCheckVerdict.UNKNOWN });
  });

  it("store no page of a day that nobody will ask for", () => {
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

  it("add up who called, from everybody or from some callers", () => {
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
    "never say that a draft is safe that breaks what happened, whatever is lost, seed %i",
    (seed) => {
      const random = seededRandom(derivedSeed(seed, "flows"));
      const pick = <Item>(items: readonly Item[]) => items[Math.floor(random() * items.length)];
      const world = new FlowWorld(seed);
      world.bus.setFaults({ crash: 0.0005, restartMs: 90_000, lose: 0.05, loseAck: 0.02 });
      for (let minute = 0; minute < 240; minute += 1) {
        // Others begin to call hour by hour: until then it is safe to shut them out, and then at once not.
        const callers = CALLERS.slice(0, 1 + Math.floor(minute / 60));
        if (random() < 0.3) world.call(pick(callers) ?? "", pick(CALLED) ?? "");
        if (random() < 0.01) world.swap(pick(CALLERS) ?? "", pick(CALLERS) ?? "");
        // Faults end soon: of a host that is away nearly always nothing is ever said to be safe.
        if (random() < 0.015) world.setAway(pick(CALLED) ?? "", true);
        if (random() < 0.016) world.setKilled(pick(CALLED) ?? "", true);
        if (random() < 0.012) world.setFull(pick(CALLED) ?? "", true);
        if (random() < 0.3) world.setAway(pick(CALLED) ?? "", false);
        if (random() < 0.3) world.setKilled(pick(CALLED) ?? "", false);
        if (random() < 0.3) world.setFull(pick(CALLED) ?? "", false);
        world.pass(() => random() < 0.3);
        if (minute % 10 !== 9) continue;
        // Whoever has just begun is whom a lost page hides.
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

  it("say so of some drafts all the same", () => {
    if (process.env.RINGWALL_SEED === undefined) expect(safe).toBeGreaterThan(0);
  });
});
