import { expect, it } from "vitest";
import { abbreviateLines, abbreviateList } from "./abbreviate.ts";

it.each([
  [[], ""],
  [["a", "b"], "a, b"],
  [["a", "b", "c"], "a, b and 1 more"],
])("joins %j as %j", (items, text) => {
  expect(abbreviateList(items, 2)).toBe(text);
});

it("counts the omitted lines in a last line", () => {
  expect(abbreviateLines(["a", "b"], 2)).toEqual(["a", "b"]);
  expect(abbreviateLines(["a", "b", "c"], 2)).toEqual(["a", "b", "and 1 more"]);
});

it("counts the lines that the caller never had", () => {
  expect(abbreviateLines(["a"], 2, 10)).toEqual(["a", "and 9 more"]);
});
