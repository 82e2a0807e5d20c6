import { expect, it } from "vitest";
import { matchesOutput } from "../../support/docs/examples.ts";
import { readPage } from "../../support/docs/pages.ts";

it("the README's rule is one that the Compose example commits", () => {
  const [, rule] = /^```yaml\n([^`]+)/m.exec(readPage("README.md")) ?? [];
  expect(readPage("deploy/example/rules.yaml").split("---\n")).toContain(rule);
});

it.each([
  ["db-1   1→2  1143 ms\n", "db-1 1→2 0.3 s", true],
  ["commit 2\n0 added (*); plan 1f3", "… 0 added (*); …", true],
  ["commit 2\n10 added", "… 0 added", false],
  ["open", "dropped", false],
  ["opens 1\ncloses 1", "opens 1", false],
])("output %j matches the documented %j: %s", (actual, documented, matches) => {
  expect(matchesOutput(actual, documented)).toBe(matches);
});
