import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import { selectSteps } from "../../../scripts/ci/select-steps.mjs";
import { SUITES } from "../../../scripts/ci/suites.mjs";
import { ROOT } from "../../support/plane/paths.ts";

const WORKFLOW = join(ROOT, ".github/workflows/ci.yml");
const { jobs } = parse(readFileSync(WORKFLOW, "utf8"));
const matrix: { suites: string }[] = jobs.ci.strategy.matrix.include;

function select(args: readonly string[]) {
  const selection = selectSteps(SUITES, args);
  if (selection.kind !== "run") throw new Error(`.ci/run refuses ${args.join(" ")}`);
  return selection.steps;
}

it("each name of a suite or step has one meaning", () => {
  const names = SUITES.flatMap(({ name, steps }) => {
    const own = steps.map((step) => step.name);
    return own.join() === name ? own : [name, ...own];
  });
  expect(names).toEqual([...new Set(names)]);
});

describe("the GitHub workflow", () => {
  // The cluster skips on the runners, and a skip fails the run.
  it.each([
    ["core", []],
    ["full", ["--full"]],
  ])("runs each step of the %s tier once, except those on the cluster", (_, tier) => {
    const selected = matrix.flatMap(({ suites }) => select([...tier, ...suites.split(/\s+/)]));
    const runnable = select(tier).filter(({ command }) => !command.includes("with-cluster.sh"));
    expect(selected.map(({ name }) => name).sort()).toEqual(
      runnable.map(({ name }) => name).sort(),
    );
  });
});
