import { expect, it } from "vitest";
import { parse } from "yaml";
import { askedFiles, commandBlocks } from "../../support/docs/commands.ts";
import { matchesOutput, parseExamples } from "../../support/docs/examples.ts";
import { readPage } from "../../support/docs/pages.ts";

it("the README's rule is one that the Compose example commits", () => {
  const [, rule] = /^```yaml\n([^`]+)/m.exec(readPage("README.md")) ?? [];
  expect(readPage("deploy/example/rules.yaml").split("---\n")).toContain(rule);
});

// test/system/kernel/containers/guide.test.ts runs the guide with a Docker engine.
it("the README's look at containers has the document and the output of the containers guide", () => {
  const examples = (name: string) =>
    commandBlocks()
      .filter((block) => block.name === `containers=${name}`)
      .flatMap(({ text }) => parseExamples(text));
  const [file, verdict, ...others] = examples("tour");
  const asked = askedFiles("docs/setup/containers.md").filter(
    ({ name }) => file?.command === `cat ${name}`,
  );
  expect(asked.map(({ text }) => parse(text))).toContainEqual(parse(file?.output ?? ""));
  expect(examples("look")).toContainEqual(verdict);
  expect(others).toEqual([]);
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
