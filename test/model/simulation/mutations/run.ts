// Mutation testing: shows that the checker catches injected bugs.
//
// `.ci/run mutations -- [--mutation NAME] [--seeds K] [--workers W]`
import { readFlags } from "../../../support/flags.ts";
import { simulateApart } from "../simulation-process.ts";
import type { Mutation } from "./mutation.ts";
import { MUTATIONS } from "./mutations.ts";

const USAGE = "usage: mutations [--mutation NAME] [--seeds K] [--steps N] [--workers W]\n";
const values = readFlags(USAGE, {
  mutation: { type: "string" },
  // Some bugs show up in only one seed in a hundred.
  seeds: { type: "string", default: "500" },
  steps: { type: "string", default: "300" },
  workers: { type: "string", default: "2" },
});

/**
 * Cluster faults are off: no mutation needs them, and they would displace actions that expose one.
 */
const COMMON_FLAGS = ["--steps", values.steps, "--single-server", "--no-shrink"];

interface Result {
  readonly caught: boolean;
  readonly description: string;
}

/**
 * Runs seeds until the mutation is caught. Reports the broken invariant or how many seeds missed
 * it.
 */
async function run({ name, firstSeed = 1 }: Mutation): Promise<Result> {
  const flags = ["--mutation", name, "--seed", `${firstSeed}`, "--seeds", values.seeds];
  const { tally } = await simulateApart([...flags, ...COMMON_FLAGS]);
  if (tally === undefined) return { caught: false, description: "the simulation itself failed" };
  const { passed, violations } = tally;
  const [first] = violations;
  if (first === undefined) return { caught: false, description: `not seen in ${passed} seeds` };
  // Rerun the seed without the mutation. A real product bug would make every mutation look caught.
  const same = ["--seed", `${first.seed}`, "--seeds", "1", ...COMMON_FLAGS];
  if ((await simulateApart(same)).tally?.passed !== 1) {
    return { caught: false, description: `seed ${first.seed} fails without the mutation, too` };
  }
  const detail = first.detail.split("\n")[0]?.slice(0, 150) ?? "";
  return { caught: true, description: `${first.invariant} at seed ${first.seed}: ${detail}` };
}

const wanted = MUTATIONS.filter(({ name }) => name === (values.mutation ?? name));
const queue = [...wanted];
let caught = 0;
await Promise.all(
  Array.from({ length: Number(values.workers) }, async () => {
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
      const result = await run(next);
      caught += result.caught ? 1 : 0;
      const mark = result.caught ? "caught" : "MISSED";
      process.stdout.write(`${mark}  ${next.name} (${next.description}): ${result.description}\n`);
    }
  }),
);
process.stdout.write(`${caught} passed, ${wanted.length - caught} failed\n`);
process.exitCode = caught === wanted.length && caught > 0 ? 0 : 1;
