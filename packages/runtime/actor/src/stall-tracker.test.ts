import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { StallTracker } from "./stall-tracker.ts";

describe("StallTracker", () => {
  it("extends a timeout exactly as long as each gap between ticks counts for at most 1.25 s", async () => {
    const gaps = fc.array(fc.nat(8000), { maxLength: 30 });
    await fc.assert(
      fc.property(gaps, gaps, fc.nat(10_000), (before, after, timeoutMs) => {
        const stalls = new StallTracker(1000);
        let nowMs = 0;
        const pass = (gapMs: number) => {
          stalls.tick(nowMs);
          nowMs += gapMs;
        };
        before.forEach(pass);
        const [seenMs, seenRunningMs] = [nowMs, stalls.runningMs(nowMs)];
        after.forEach(pass);
        const countedMs = after.reduce((sum, gapMs) => sum + Math.min(gapMs, 1250), 0);
        expect(stalls.runningMs(nowMs) - seenRunningMs).toBe(countedMs);
        expect(nowMs - seenMs > stalls.extend(timeoutMs, nowMs)).toBe(countedMs > timeoutMs);
      }),
    );
  });

  it("counts overlapping stalls once", () => {
    const stalls = new StallTracker(1000);
    stalls.add(3000, 10_000);
    stalls.add(3000, 11_000);
    expect(stalls.extend(5000, 12_000)).toBe(9000);
  });
});
