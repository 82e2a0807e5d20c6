import { describe, expect, it } from "vitest";
import { mean, median, pool, summarize } from "../bench/peer/summary.ts";
import { formatTable } from "../bench/peer/table.ts";

function samples(system: string, ...times: readonly number[]) {
  return { system, rounds: times.map((wall) => ({ wall })) };
}

describe("the summary of the peer benchmark", () => {
  it("divides within each round, not one median by another", () => {
    expect(summarize([samples("a", 10, 40, 90), samples("b", 10, 10, 30)], median)).toEqual([
      { system: "a", wall: "40 (10 to 90)" },
      { system: "b", wall: "10 (10 to 30)" },
      { ratio: "a / b", wall: "3.00 (1.00 to 4.00)" },
    ]);
  });

  it("tabulates the rounds of all starts, with each build's ratios to the last system", () => {
    const start = (...times: readonly number[]) => ({
      name: "outbound",
      average: "median" as const,
      all: ["Ringwall", "93a5d54f", "OVN 25.03.0"].map((system, index) => {
        const wall = times[index] ?? 0;
        return { system, rounds: [{ wall, cpu: wall + 10, centralCpu: 10, hostsCpu: wall }] };
      }),
    });
    const table = formatTable(pool([start(10, 20, 10), start(40, 80, 10), start(90, 180, 30)]));
    expect(table.split("\n").slice(2, -1)).toEqual([
      "case     system         wall  ratio     CPU  ratio control  ratio   hosts  ratio",
      "outbound Ringwall         40   3.00      50   2.50      10   1.00      40   3.00",
      "         93a5d54f         80   6.00      90   4.50      10   1.00      80   6.00",
      "         OVN 25.03.0      10             20             10             10",
    ]);
  });

  it("counts a rare round in the mean, but not in the median", () => {
    const all = [samples("a", 100, 2, 4, 6)];
    expect(summarize(all, mean)).toEqual([{ system: "a", wall: "28 (2 to 100)" }]);
    expect(summarize(all, median)).toEqual([{ system: "a", wall: "5 (2 to 100)" }]);
  });
});
