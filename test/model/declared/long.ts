/**
 * `.ci/run declared -- --trees N --seed S` runs the property tests of declared trees on N generated
 * live configurations, half for each profile, and prints `N passed, M failed` last. A failure
 * prints its seed, its shrink path and the smallest failing tree.
 */
import { inspect } from "node:util";
import { IGNITION, type Profile, RINGWALL } from "@ringwall/declared";
import * as fc from "fast-check";
import { readFlags } from "../../support/flags.ts";
import { SEED } from "../../support/seed.ts";
import { checkLaws } from "./laws.ts";
import { ignitionSides, type LiveSide, ringwallSides } from "./live-sides.ts";

const BATCH = 500;

const USAGE = "usage: declared:long [--trees N] [--seed S], both integers, N ≥ 2\n";
const values = readFlags(USAGE, {
  trees: { type: "string", default: "20000" },
  seed: { type: "string", default: String(SEED) },
});
const trees = Number(values.trees);
const seed = Number(values.seed);
if (!Number.isInteger(trees) || trees < 2 || !Number.isInteger(seed)) {
  process.stderr.write(USAGE);
  process.exit(2);
}
process.stdout.write(`seed ${seed}\n`);

let passed = 0;
let failed = 0;
const started = performance.now();
const profiles: readonly (readonly [Profile, fc.Arbitrary<LiveSide>])[] = [
  [IGNITION, ignitionSides],
  [RINGWALL, ringwallSides],
];
for (const [profile, sides] of profiles) {
  for (let done = 0; done < trees / 2; done += BATCH) {
    await runBatch(profile, sides, done, Math.min(BATCH, Math.ceil(trees / 2) - done));
  }
  const seconds = ((performance.now() - started) / 1_000).toFixed(1);
  process.stdout.write(`${profile.name}: ${passed + failed} trees in all after ${seconds} s\n`);
}
process.stdout.write(`${passed} passed, ${failed} failed\n`);
process.exitCode = failed === 0 ? 0 : 1;

async function runBatch(
  profile: Profile,
  sides: fc.Arbitrary<LiveSide>,
  done: number,
  count: number,
): Promise<void> {
  const property = fc.property(sides, (side) => checkLaws(profile, side));
  const counter = () => ({
    onAllRunsComplete: (outcome: fc.RunDetails<[LiveSide]>) => {
      passed += outcome.failed ? Math.max(0, outcome.numRuns - 1) : outcome.numRuns;
    },
  });
  try {
    await fc.assert(property, { numRuns: count, seed: seed + done, plugins: [counter] });
  } catch (error) {
    failed += 1;
    process.stdout.write(`FAIL ${profile.name}\n${inspect(error)}\n`);
  }
}
