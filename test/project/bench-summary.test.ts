import { describe, expect, it } from "vitest";
import { mean, median, summarize } from "../bench/peer/summary.ts";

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

  it("counts a rare round in the mean, but not in the median", () => {
    const all = [samples("a", 100, 2, 4, 6)];
    expect(summarize(all, mean)).toEqual([{ system: "a", wall: "28 (2 to 100)" }]);
    expect(summarize(all, median)).toEqual([{ system: "a", wall: "5 (2 to 100)" }]);
  });
});
