import { describe, expect, it } from "vitest";
import { trendOf } from "./verdict.ts";

const MINUTES = 120;

function series(figure: (minute: number) => number): readonly number[] {
  return Array.from({ length: MINUTES }, (_, minute) => figure(minute));
}

describe("the memory trend of a process", () => {
  it("grows if memory rises evenly", () => {
    expect(trendOf(series((minute) => 40 + minute * 0.3)).grows).toBe(true);
  });

  it("does not grow if caches were filled in the first half", () => {
    expect(trendOf(series((minute) => 40 + Math.min(minute, 55) * 2)).grows).toBe(false);
  });

  it("does not grow for transient peaks", () => {
    expect(trendOf(series((minute) => (minute % 10 === 0 ? 90 : 40))).grows).toBe(false);
  });

  it("does not grow if half of the samples include short-lived allocations", () => {
    const busy = (minute: number) => 24 + (minute < 90 ? minute % 3 : (minute % 2) * 9);
    expect(trendOf(series(busy)).grows).toBe(false);
  });

  it("does not grow if memory oscillates within about the same range", () => {
    const restless = (minute: number) => 110 + ((minute * 37) % 60) + (minute < 90 ? 0 : 8);
    expect(trendOf(series(restless)).grows).toBe(false);
  });

  it("grows if memory oscillates around a rising mean", () => {
    const restless = (minute: number) => 110 + ((minute * 37) % 60) + minute * 0.8;
    expect(trendOf(series(restless)).grows).toBe(true);
  });

  it("grows if memory jumps in the last minutes and stays there", () => {
    expect(trendOf(series((minute) => (minute < 108 ? 195 : 407))).grows).toBe(true);
  });

  it("needs at least 16 samples", () => {
    expect(() => trendOf([1, 2, 3])).toThrow("3 samples; 16 are needed");
  });
});
