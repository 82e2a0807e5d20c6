import { expect, it, onTestFailed } from "vitest";
import { PatientOperator } from "../../support/plane/patient-operator.ts";
import { SEED } from "../../support/seed.ts";
import { kernelSuite } from "./kernel-suite.ts";
import { Checker } from "./sequences/checker.ts";
import { drawSequence } from "./sequences/draw.ts";
import { SHORT_SEEDS } from "./sequences/draw-recoveries.ts";
import { SequenceFleet } from "./sequences/fleet.ts";

/** Set RINGWALL_SEED to run other seeds, separated by commas. */
const CHOSEN_SEEDS = process.env.RINGWALL_SEED?.split(",").map(Number);
const FIXED_SEEDS = Array.from({ length: SHORT_SEEDS }, (_, at) => at + 1);
const DRAWN_SEEDS = Array.from({ length: 9 }, (_, at) => SHORT_SEEDS + SEED + at);
const TITLE = "no step opens anything unasked, and packets match explain or a named gap";
const TIMEOUT_MS = 900_000;

kernelSuite("random sequences of changes on a real fleet", () => {
  /** The kinds of steps that each seed has run, and the situations that those met. */
  const reached = new Map<number, string[]>();

  async function run(seed: number): Promise<void> {
    onTestFailed(() => void process.stdout.write(`sequences: RINGWALL_SEED=${seed}\n`));
    await using fleet = await SequenceFleet.open();
    const checker = new Checker(fleet, new PatientOperator(fleet.plane.bus));
    const done = [];
    for (const step of drawSequence(seed)) {
      done.push(JSON.stringify({ ...step, documents: undefined }));
      const faults = await checker.run(step);
      reached.set(seed, [
        ...(reached.get(seed) ?? []),
        step.kind,
        ...fleet.reached,
        ...checker.reached,
      ]);
      expect(faults, ["after these steps:", ...done, ...fleet.warnings()].join("\n")).toEqual([]);
    }
    const { passed, dropped, kept, cut } = checker.counts;
    const named = { ...checker.sites.counts, ...checker.tunnelCounts, ...checker.routeCounts };
    process.stdout.write(`seed ${seed}: ${JSON.stringify({ ...checker.counts, ...named })}\n`);
    expect(Math.min(passed, dropped, kept, cut)).toBeGreaterThan(0);
    // In other seeds, wider rules may hide those by name or by interface.
    if (seed <= SHORT_SEEDS)
      expect(Object.entries(named).filter(([, count]) => count === 0)).toEqual([]);
  }

  function findUnreached(seeds: readonly number[], wanted: readonly string[]): string[] {
    return wanted.filter((each) => !seeds.some((seed) => reached.get(seed)?.includes(each)));
  }

  it.each(CHOSEN_SEEDS ?? FIXED_SEEDS)(`${TITLE}: seed %i`, run, TIMEOUT_MS);

  if (CHOSEN_SEEDS !== undefined) return;

  it("seed 1 reaches drift, a tunnel, a new address and a reboot with a closed guest", () => {
    const wanted = ["drift", "tunnel", "readdress", "reboot", "closed guest at boot"];
    expect(findUnreached([1], wanted)).toEqual([]);
  });

  it("the short seeds reach a restart and both kinds of restore, in the situations that matter", () => {
    const steps = ["restart", "backup", "pending-backup", "restore", "accept"];
    const situations = ["held host", "lost quarantine", "lost release"];
    expect(findUnreached(FIXED_SEEDS, [...steps, ...situations])).toEqual([]);
  });

  it.each(DRAWN_SEEDS)(`${TITLE}: drawn seed %$`, run, TIMEOUT_MS);
});
