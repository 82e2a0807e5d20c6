import { describe, expect, it } from "vitest";
import { FIRST_RETURN_SEED } from "./schedule/returns.ts";
import { simulateApart } from "./simulation-process.ts";

describe("workloads that return after they were forgotten", () => {
  it("keep every invariant through restarts and restores", async () => {
    const seeds = 6;
    const flags = `--seed ${FIRST_RETURN_SEED} --seeds ${seeds} --steps 100 --no-shrink`;
    const { tally } = await simulateApart(flags.split(" "));
    expect(tally).toMatchObject({ passed: seeds, violations: [] });
    expect(tally?.returns).toBeGreaterThan(seeds);
  }, 600_000);
});
