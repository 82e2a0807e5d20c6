import * as fc from "fast-check";
import { expect, it } from "vitest";
import { implies } from "./implies.ts";
import { matches } from "./selector.ts";
import { parseWildcardSelector } from "./selector-text.ts";

it.each([
  ["team=a role=db", "team=a", true],
  ["team=a", "team=a|b", true],
  ["team=a", "team=*", true],
  ["team=a env=dev", "team=a env!=prod", true],
  ["team=a env!=prod|lab", "team=a env!=prod", true],
  ["team=a env!=*", "team=a env!=prod", true],
  ["team=a|b", "team=a", false],
  ["team=*", "team=a", false],
  ["role=db team!=b", "team=a", false],
  ["team=a", "team=a env!=prod", false],
  ["*", "team=a", false],
  ["team=a", "", false],
])("implies(%s, %s) is %s", (narrow, wide, expected) => {
  expect(implies(parseWildcardSelector(narrow), parseWildcardSelector(wide))).toBe(expected);
});

it("never holds if some labels match only the narrow selector", async () => {
  const selector = fc.dictionary(
    fc.constantFrom("a", "a!", "a?", "b", "b!", "b?", "*"),
    fc.subarray(["1", "2", "*"]),
    { maxKeys: 3 },
  );
  const options = (key: string) => [{}, ...["1", "2", "3"].map((value) => ({ [key]: value }))];
  const all = options("a").flatMap((a) => options("b").map((b) => ({ ...a, ...b })));
  await fc.assert(
    fc.property(selector, selector, (narrow, wide) => {
      const escapes = all.some((labels) => matches(narrow, labels) && !matches(wide, labels));
      return !(escapes && implies(narrow, wide));
    }),
    { numRuns: 5_000 },
  );
});
