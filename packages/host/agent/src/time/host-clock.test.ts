import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import { canonical } from "@ringwall/rendered";
import { WorkloadPolicySchema } from "@ringwall/wire";
import { describe, expect, it, onTestFinished } from "vitest";
import { DeadlineWatch } from "./deadline-watch.ts";
import { HostClock, type KnownTime } from "./host-clock.ts";
import { TimeFile } from "./time-file.ts";

const START_MS = 1_800_000_000_000;
const HOUR_MS = 3_600_000;

/** A host whose wall clock is `offMs` from the true time. Bounds are read relative to the true time. */
function host(offMs = 0, known?: KnownTime) {
  const state = { offMs, passedMs: 0, jumps: 0 };
  const trueMs = () => START_MS + state.passedMs;
  const clock = new HostClock(
    { wallMs: () => trueMs() + state.offMs, monotonicMs: () => 77 + state.passedMs },
    known,
  );
  clock.watch(() => state.jumps++);
  const bounds = () => Object.values(clock.read()).map((ms) => ms - trueMs());
  return { state, clock, bounds, trueMs };
}

describe("a host's clock", () => {
  it.each([
    [-HOUR_MS, [-HOUR_MS, 0], /3600 s behind/],
    [HOUR_MS, [0, HOUR_MS], /3600 s ahead/],
  ])("keeps the true time in its bounds after a step of %d ms", (stepMs, expected, problem) => {
    const { state, clock, bounds } = host();
    Object.assign(state, { passedMs: 1000, offMs: stepMs });
    clock.check();
    expect([bounds(), state.jumps]).toEqual([expected, 1]);
    expect(clock.problem).toMatch(problem);
  });

  it("learns from a gateway that it was behind from the start", () => {
    const { clock, bounds, trueMs } = host(-HOUR_MS);
    clock.hear(trueMs());
    expect(bounds()).toEqual([-HOUR_MS, 0]);
  });

  it("does not go back for delayed messages, but does for a gateway that was corrected", () => {
    const { state, clock, bounds, trueMs } = host(-HOUR_MS);
    clock.hear(trueMs());
    state.passedMs += 60_000;
    for (const delayMs of [50_000, 40_000, 40_000]) clock.hear(trueMs() - delayMs);
    expect(bounds()[1]).toBe(0);
    clock.hear(trueMs() + HOUR_MS);
    clock.hear(trueMs());
    expect(bounds()[1]).toBe(HOUR_MS);
    state.passedMs += 10_000;
    clock.hear(trueMs());
    expect(bounds()[1]).toBe(0);
  });

  it("tells nobody of a message's latency", () => {
    const { state, clock, trueMs } = host();
    for (const latencyMs of [30, 2, 200, 15]) clock.hear(trueMs() - latencyMs);
    expect([state.jumps, clock.problem]).toEqual([0, undefined]);
  });

  it("goes on from an earlier process, although the wall clock has stepped back since", () => {
    expect(host(-HOUR_MS, { unixMs: START_MS, isExact: true }).bounds()).toEqual([-HOUR_MS, 0]);
  });

  it("has no upper bound after a reboot that has reset the clock, until that is corrected", () => {
    const { state, clock, bounds } = host(-9 * HOUR_MS, {
      unixMs: START_MS - HOUR_MS,
      isExact: false,
    });
    expect([bounds()[1], clock.knownMs]).toEqual([Number.POSITIVE_INFINITY, undefined]);
    expect(clock.problem).toMatch(/before this host's last shutdown/);
    state.offMs = 0;
    clock.check();
    expect([bounds(), state.jumps, clock.problem]).toEqual([[0, 0], 1, undefined]);
  });
});

it("the time is stored for a new deadline and after it, and a wrong clock matters only then", () => {
  const { state, clock } = host();
  const saves: number[] = [];
  const watch = new DeadlineWatch({ clock, save: () => saves.push(state.passedMs) });
  const rule = { match: { ruleId: "a/tcp", protocol: 1 }, direction: 1, action: 1, tier: 2 };
  const [plain, timed] = [0, START_MS / 1000 + 10].map((expiresUnixS) =>
    canonical(create(WorkloadPolicySchema, { orderedRules: [{ ...rule, expiresUnixS }] })),
  );
  for (let second = 0; second < 20; second++) {
    state.passedMs = second * 1000;
    expect(watch.update(second < 2 ? plain : timed, undefined)).toBeUndefined();
  }
  expect(saves).toEqual([2000, 10_000]);
  state.offMs = HOUR_MS;
  expect(watch.update(timed, undefined)).toMatch(/ahead/);
  expect(watch.update(plain, undefined)).toBeUndefined();
});

it("the stored time is exact in the same boot, a floor in the next, and ignored if damaged", async () => {
  const directory = await mkdtemp(join(tmpdir(), "time-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const [file, path] = [new TimeFile(directory), join(directory, "time")];
  await file.save(START_MS);
  expect(await file.load()).toEqual({ unixMs: expect.closeTo(START_MS, -6), isExact: true });
  await writeFile(path, (await readFile(path, "utf8")).replace(/\S+\n/, "another-boot\n"));
  expect(await file.load()).toEqual({ unixMs: START_MS, isExact: false });
  await writeFile(path, "18000");
  expect(await file.load()).toBeUndefined();
});
