import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { delayToTick } from "./tick.ts";

const now = fc.double({ min: 0, max: 1e9, noNaN: true });

describe("delayToTick", () => {
  it("never exceeds the period, and is never zero", async () => {
    await fc.assert(
      fc.property(fc.constantFrom(1, 50, 300, 500, 1000, 1500, 2000, 60_000), now, (period, at) => {
        expect(delayToTick(period, at)).toBeLessThanOrEqual(period);
        expect(delayToTick(period, at)).toBeGreaterThan(0);
      }),
    );
  });

  it("brings timers that started at different times to the same tick", () => {
    for (const nowMs of [7001, 7250, 7990]) {
      expect(nowMs + delayToTick(1000, nowMs)).toBe(8000);
      expect(nowMs + delayToTick(5000, nowMs)).toBe(12_000);
    }
    expect(delayToTick(500, 7100)).toBe(400);
  });

  it("does not repeat a timer that fired just before its tick", () => {
    expect(delayToTick(1000, 7999.2)).toBe(1000);
  });

  it("keeps a period that does not fit the tick", () => {
    expect([300, 1500].map((period) => delayToTick(period, 7100))).toEqual([300, 1500]);
  });
});
