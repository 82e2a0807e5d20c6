import { describe, expect, it } from "vitest";
import { changedUnits } from "./configuration-diff.ts";

interface Unit {
  readonly name: string;
  readonly value: number;
}

const unit = (name: string): Unit => ({ name, value: 1 });
const [a, b, c, d] = [unit("a"), unit("b"), unit("c"), unit("d")];
const changed = (before: readonly Unit[], after: readonly Unit[]) => {
  const { gone, put } = changedUnits(before, after, ({ name }) => name);
  return { gone, put: put.map(({ name, value }) => [name, value]) };
};

describe("changedUnits", () => {
  it("finds changed units however far apart they are", () => {
    const after = [{ ...a, value: 2 }, b, c, { ...d, value: 3 }];
    expect(changed([a, b, c, d], after)).toEqual({
      gone: [],
      put: [
        ["a", 2],
        ["d", 3],
      ],
    });
  });

  it("distinguishes removed from added units in lists of equal and different length", () => {
    expect(changed([a, b], [b, c])).toEqual({ gone: ["a"], put: [["c", 1]] });
    expect(changed([a, b, c], [a, d])).toEqual({ gone: ["b", "c"], put: [["d", 1]] });
    expect(changed([], [a])).toEqual({ gone: [], put: [["a", 1]] });
  });

  it("ignores units that only moved or were replaced by an equal copy", () => {
    expect(changed([a, b, c], [c, { ...a }, b])).toEqual({ gone: [], put: [] });
  });
});
