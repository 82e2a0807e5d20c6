import * as fc from "fast-check";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { afterTick, lastTickWithin, repeatOnTick } from "./tick.ts";

const now = fc.double({ min: 0, max: 1e9, noNaN: true });

describe("lastTickWithin", () => {
  it("is in the future, and at most 2 ms beyond the period", async () => {
    await fc.assert(
      fc.property(fc.constantFrom(1, 50, 300, 500, 1000, 1500, 2000, 60_000), now, (period, at) => {
        expect(lastTickWithin(period, at)).toBeLessThanOrEqual(at + 2 + period);
        expect(lastTickWithin(period, at)).toBeGreaterThan(at);
      }),
    );
  });

  it("brings timers that started at different times to the same tick", () => {
    for (const nowMs of [7001, 7250, 7990]) {
      expect(lastTickWithin(1000, nowMs)).toBe(8000);
      expect(lastTickWithin(5000, nowMs)).toBe(12_000);
    }
    expect(lastTickWithin(500, 7100)).toBe(7500);
  });

  it("does not repeat a timer that fired just before its tick", () => {
    expect(lastTickWithin(1000, 7999.2)).toBe(9000);
  });

  it("keeps a period that does not fit the tick", () => {
    expect([300, 1500].map((period) => lastTickWithin(period, 7100))).toEqual([7400, 8600]);
  });
});

describe("the timers of a tick", () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => {
    vi.restoreAllMocks();
    vi.useRealTimers();
  });

  it("take 60 of Node's timers a minute, however many they are", () => {
    const timers = vi.spyOn(globalThis, "setTimeout");
    const calls = [1000, 1000, 2000, 5000].map((periodMs) => ({ periodMs, call: vi.fn() }));
    const stops = calls.map(({ periodMs, call }) => {
      vi.advanceTimersByTime(100);
      return repeatOnTick(periodMs, call);
    });
    timers.mockClear();
    vi.advanceTimersByTime(60_000);
    expect(calls.map(({ call }) => call.mock.calls.length)).toEqual([60, 60, 30, 12]);
    expect(timers).toHaveBeenCalledTimes(60);
    for (const stop of stops) stop();
    expect(vi.getTimerCount()).toBe(0);
  });

  it("can be cancelled one by one, also during the tick", () => {
    const [before, during, kept] = [vi.fn(), vi.fn(), vi.fn()];
    const cancelBefore = afterTick(1000, before);
    afterTick(1000, () => cancelDuring());
    const cancelDuring = afterTick(1000, during);
    afterTick(1000, kept);
    cancelBefore();
    vi.advanceTimersByTime(1000);
    expect([before, during, kept].map(({ mock }) => mock.calls.length)).toEqual([0, 0, 1]);
  });

  it("keep the process alive only while one of them asks for that", () => {
    const timers = vi.spyOn(globalThis, "setTimeout");
    const stop = repeatOnTick(1000, () => undefined);
    const keepsAlive = () => timers.mock.results[0]?.value.hasRef();
    expect(keepsAlive()).toBe(false);
    const cancel = afterTick(1000, () => undefined);
    expect(keepsAlive()).toBe(true);
    cancel();
    expect(keepsAlive()).toBe(false);
    stop();
  });
});
