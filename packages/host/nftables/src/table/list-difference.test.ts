import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { listDifference } from "./list-difference.ts";

describe("listDifference", () => {
  it("returns the removed and added items of sorted and unsorted lists", async () => {
    const texts = [..."abcdefgh"];
    const list = fc.oneof(fc.subarray(texts), fc.shuffledSubarray(texts));
    const law = fc.property(list, list, (before, after) => {
      expect(listDifference(before, after)).toEqual({
        removed: before.filter((text) => !after.includes(text)),
        added: after.filter((text) => !before.includes(text)),
      });
    });
    await fc.assert(law, { numRuns: 2000 });
  });
});
