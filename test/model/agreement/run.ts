/**
 * `.ci/run agreement -- [--seeds N] [--seed S] [--kernel]` draws N random policies, starting at seed S, and
 * compares the engine, `explain` and the matrix with the oracle. With `--kernel` it compares real
 * packets instead, which needs root, and with `--cluster` those of pods and services.
 * `--mutation NAME` injects a bug and stops at the first failure.
 */
import { readFlags } from "../../support/flags.ts";
import { SEED } from "../../support/seed.ts";
import { patchSources } from "../simulation/patch-sources.ts";
import { MUTATIONS } from "./mutations.ts";

/** Only this many lines are printed for a failing seed. */
const PRINTED_LINES = 3;

const USAGE = "usage: agreement [--seeds N] [--seed S] [--kernel | --cluster] [--mutation NAME]\n";
const values = readFlags(USAGE, {
  seeds: { type: "string", default: "1000" },
  seed: { type: "string", default: String(SEED) },
  kernel: { type: "boolean", default: false },
  cluster: { type: "boolean", default: false },
  mutation: { type: "string" },
});
const [seeds, first] = [Number(values.seeds), Number(values.seed)];
const mutation = MUTATIONS.find(({ name }) => name === values.mutation);
if (
  !Number.isInteger(seeds) ||
  !Number.isInteger(first) ||
  seeds < 1 ||
  mutation?.name !== values.mutation
) {
  process.stderr.write(USAGE);
  process.exit(2);
}
if (mutation !== undefined) patchSources(mutation.patches);

// The product is imported only now, so that a mutation applies to it.
const lab = values.kernel
  ? await (await import("../../support/agreement/packet-lab.ts")).PacketLab.open()
  : values.cluster
    ? await (await import("../../support/agreement/cluster-lab.ts")).ClusterLab.open()
    : undefined;
const checker = lab ?? (await import("./check-agreement.ts"));
let [passed, failed] = [0, 0];
for (let seed = first; seed < first + seeds && (mutation === undefined || failed === 0); seed++) {
  const lines = await checker.findDisagreements(seed);
  if (lines.length === 0) passed += 1;
  else failed += 1;
  for (const line of lines.slice(0, PRINTED_LINES)) process.stdout.write(`${line}\n`);
}
await lab?.[Symbol.asyncDispose]();
process.stdout.write(`${passed} passed, ${failed} failed\n`);
process.exitCode = failed > 0 ? 1 : 0;
