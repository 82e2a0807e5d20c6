import { setImmediate as nextTurn } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { listDifference, rememberDifference } from "./list-difference.ts";

setFlagsFromString("--expose-gc");
const collectGarbage: () => void = runInNewContext("gc");

function withOneMore(before: readonly string[]): readonly string[] {
  const added = [`10.0.0.${before.length}`];
  const after = [...before, ...added];
  rememberDifference(before, after, { removed: [], added });
  return after;
}

describe("the difference of two lists", () => {
  it("is what only one of them has, sorted or not", () => {
    const texts = [..."abcdefgh"];
    const list = fc.oneof(fc.subarray(texts), fc.shuffledSubarray(texts));
    const law = fc.property(list, list, (before, after) => {
      expect(listDifference(before, after)).toEqual({
        removed: before.filter((text) => !after.includes(text)),
        added: after.filter((text) => !before.includes(text)),
      });
    });
    fc.assert(law, { numRuns: 2000 });
  });
});

describe("a list that was changed again and again", () => {
  it("does not hold every list that it has been", async () => {
    let list = withOneMore([]);
    const first = new WeakRef(list);
    for (let step = 0; step < 3; step += 1) list = withOneMore(list);

    await nextTurn();
    collectGarbage();

    expect(first.deref()).toBeUndefined();
    expect(listDifference(list, withOneMore(list)).added).toEqual(["10.0.0.4"]);
  });
});
