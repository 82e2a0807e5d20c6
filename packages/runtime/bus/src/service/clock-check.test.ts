import { describe, expect, it } from "vitest";
import { majorityOffsetMs } from "./clock-check.ts";

/** Returns the indexes of the instances that step aside, given their clocks in seconds. */
function aside(clocks: readonly number[]): number[] {
  return [...clocks.keys()].filter((index) => {
    const offsets = clocks.map((clock) => (clock - (clocks[index] ?? 0)) * 1000);
    return majorityOffsetMs(offsets.toSpliced(index, 1)) !== 0;
  });
}

describe("the comparison of clocks", () => {
  it.each([
    [[0, 1, 180], [2]],
    [[-180, 0, 1], [0]],
    [
      [0, 0, 0, 180, -180],
      [3, 4],
    ],
    [[0, 0, 25], []],
    [[180], []],
    [[0, 180], []],
    [[0, 180, 360], []],
    [[0, 0, 180, 180], []],
  ])("among %j s sets aside the instances %j", (clocks, expected) => {
    expect(aside(clocks)).toEqual(expected);
  });

  it("never sets aside half of the instances", () => {
    const values = [-180, -35, -9, 0, 9, 25, 35, 180];
    let fleets: number[][] = [[]];
    for (let size = 1; size <= 4; size += 1) {
      fleets = fleets.flatMap((clocks) => values.map((value) => [...clocks, value]));
      expect(fleets.filter((clocks) => 2 * aside(clocks).length >= size)).toEqual([]);
    }
  });
});
