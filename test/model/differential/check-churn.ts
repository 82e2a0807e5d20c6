import assert from "node:assert/strict";
import type { SourceChange } from "@ringwall/engine";
import { derivedSeed, HistoryGenerator, SeededRandom } from "@ringwall/testkit";
import { EngineRun } from "./engine-run.ts";
import { expectedOf } from "./expected.ts";
import { after, EMPTY_STATE, type SourceState } from "./source-state.ts";

/** Number of flushes per fleet. */
const FLUSHES = 6;

/**
 * Runs a fleet of up to 1,500 workloads through batches of very different sizes, so that lists
 * grow, sets are rebuilt and many workloads change at once, then removes everything. Throws if a
 * head differs from the reference renderer's, or if the engine retains any state at the end.
 */
export function checkChurn(seed: number): void {
  const chance = new SeededRandom(derivedSeed(seed, "churn"));
  const workloads = chance.pick([50, 200, 400, 1_500] as const);
  const writer = new HistoryGenerator(derivedSeed(seed, "churning history"), {
    quarantines: seed % 3 === 0,
    local: seed % 2 === 0,
    // The oracle compares every pair of endpoints for every node.
    pods: workloads <= 200,
    workloads,
    ordered: seed % 4 !== 0,
  });
  const run = new EngineRun();
  let state: SourceState = EMPTY_STATE;
  let batch: SourceChange[] = writer.begin();
  try {
    for (let flush = 0; flush < FLUSHES; flush++) {
      state = batch.reduce(after, state);
      run.apply(batch);
      run.check(expectedOf(state), run.flush());
      const size = chance.pick([1, 3, 20, 200, 3 * workloads] as const);
      batch = Array.from({ length: size }, () => writer.next());
    }
    const removals = [...state.workloads.keys()].map(
      (id): SourceChange => ({ kind: "removal", id }),
    );
    run.apply([...removals, { kind: "configuration", configuration: EMPTY_STATE.configuration }]);
    run.flush();
    run.flush();
    const left = Object.entries(run.sizes()).filter(([, size]) => size > 0);
    assert.deepEqual(left, [], "left after everything is gone");
  } catch (cause) {
    throw new Error(`churn ${seed}: ${String(cause)}`, { cause });
  }
}
