/**
 * `.ci/run differential -- --histories N --seed S` compares the engine with the reference renderer on N
 * random histories, starting at seed S, in every batching and order. Every 100 histories it also
 * runs a larger fleet. Prints `N passed, M failed` last.
 */
import { readFlags } from "../../support/flags.ts";
import { SEED } from "../../support/seed.ts";
import { checkChurn } from "./check-churn.ts";
import { checkHistory } from "./check-history.ts";

/** Only this many failures are printed. */
const PRINTED_FAILURES = 5;
/** Number of histories between runs of a larger fleet. */
const HISTORIES_PER_CHURN = 100;

const USAGE = "usage: differential [--histories N] [--seed S], both integers, N ≥ 1\n";
const values = readFlags(USAGE, {
  histories: { type: "string", default: "1000" },
  seed: { type: "string", default: String(SEED) },
});
const histories = Number(values.histories);
const first = Number(values.seed);
if (!Number.isInteger(histories) || !Number.isInteger(first) || histories < 1) {
  process.stderr.write(USAGE);
  process.exit(2);
}

process.stdout.write(`histories ${histories}, seeds ${first} to ${first + histories - 1}\n`);
let passed = 0;
let failed = 0;
for (let index = 0; index < histories; index++) {
  run(() => checkHistory(first + index));
  if (index % HISTORIES_PER_CHURN === 0) run(() => checkChurn(first + index));
}
process.stdout.write(`${passed} passed, ${failed} failed\n`);
process.exitCode = failed > 0 ? 1 : 0;

function run(check: () => void): void {
  try {
    check();
    passed += 1;
  } catch (error) {
    failed += 1;
    if (failed <= PRINTED_FAILURES) {
      process.stdout.write(`${error instanceof Error ? (error.stack ?? error.message) : error}\n`);
    }
  }
}
