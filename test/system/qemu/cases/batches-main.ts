/** Runs one of the batch cases inside a virtual machine. */
import assert from "node:assert/strict";
import { BATCH_CASES } from "../../../support/kernel/batch-cases.ts";

const RUNS = 10;

const run = BATCH_CASES[process.argv[2] ?? ""];
assert(run);
await run(["nft"], RUNS);
