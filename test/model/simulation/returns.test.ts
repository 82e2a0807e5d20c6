import { describe, expect, it } from "vitest";
import { FIRST_RETURN_SEED } from "./schedule/returns.ts";
import { simulateApart } from "./simulation-process.ts";

describe("workloads that return after they were forgotten", () => {
  it.each([
    { logs: 1, seeds: 4 },
    { logs: 64, seeds: 2 },
  ])(
    "keep every invariant through restarts and restores, with $logs logs",
    async ({ logs, seeds }) => {
      const flags = `--seed ${FIRST_RETURN_SEED} --seeds ${seeds} --steps 100 --partitions ${logs} --no-shrink`;
      const { tally } = await simulateApart(flags.split(" "));
      expect(tally).toMatchObject({ passed: seeds, violations: [] });
      expect(tally?.returns).toBeGreaterThan(seeds);
    },
    600_000,
  );
});
