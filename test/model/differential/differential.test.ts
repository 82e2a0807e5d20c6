import { describe, it } from "vitest";
import { checkChurn } from "./check-churn.ts";
import { checkHistory } from "./check-history.ts";

/** `.ci/run differential` runs many more. */
const HISTORIES = 200;
const CHURNS = 4;
/** Generous, because the machine may be busy. */
const TIMEOUT_MS = 180_000;

describe("Engine", { timeout: TIMEOUT_MS }, () => {
  it("matches the reference definitions in every expansion of random histories", () => {
    for (let seed = 1; seed <= HISTORIES; seed++) checkHistory(seed);
  });

  it("matches the reference definitions while hundreds of workloads change", () => {
    for (let seed = 1; seed <= CHURNS; seed++) checkChurn(seed);
  });
});
