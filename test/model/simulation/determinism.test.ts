import { expect, it } from "vitest";
import { FIRST_GUEST_SEED } from "./schedule/guests.ts";
import { simulateApart } from "./simulation-process.ts";

// An agent's module that `simulateHosts` misses uses the real disk and clock, and no failure can be repeated.
it.each([1, FIRST_GUEST_SEED + 9])("runs seed %i the same way twice", async (seed) => {
  const run = async () => {
    const flags = ["--seed", String(seed), "--seeds", "1", "--steps", "60", "--single-server"];
    return { ...(await simulateApart(flags)).tally, cpuMs: 0 };
  };
  const [first, second] = await Promise.all([run(), run()]);
  expect(first).toMatchObject({ passed: 1 });
  expect(second).toEqual(first);
});
