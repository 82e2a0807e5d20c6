import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { lineDiff } from "./line-diff.ts";

describe("lineDiff", () => {
  it("shows changes with two lines of context", () => {
    const before = "a\nb\nc\nd\ne\nf\ng\n";
    expect(lineDiff(before, before.replace("d\n", "D\n"))).toEqual([
      "…",
      " b",
      " c",
      "-d",
      "+D",
      " e",
      " f",
      "…",
    ]);
  });

  it("shows a new file in full", () => {
    expect(lineDiff("", "a\nb\n")).toEqual(["+a", "+b"]);
  });

  it("contains both texts in order when no lines are elided", async () => {
    const text = fc.array(fc.constantFrom("a", "b", "c"), { maxLength: 5 });
    await fc.assert(
      fc.property(text, text, (older, newer) => {
        const lines = lineDiff(older.join("\n"), newer.join("\n"));
        if (lines.includes("…")) return;
        const without = (sign: string) =>
          lines.filter((line) => !line.startsWith(sign)).map((line) => line.slice(1));
        expect(without("+")).toEqual(older);
        expect(without("-")).toEqual(newer);
      }),
    );
  });
});
