import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import { selectSuites } from "../../../scripts/ci/select-suites.mjs";
import { SUITES } from "../../../scripts/ci/suites.mjs";
import { ROOT } from "../../support/plane/paths.ts";

const WORKFLOW = join(ROOT, ".github/workflows/ci.yml");
const jobs: { suites: string }[] = parse(readFileSync(WORKFLOW, "utf8")).jobs.ci.strategy.matrix
  .include;

function select(args: readonly string[]) {
  const selection = selectSuites(SUITES, args);
  if (selection.kind !== "run") throw new Error(`.ci/run refuses ${args.join(" ")}`);
  return selection.suites;
}

describe("the GitHub workflow", () => {
  // The cluster skips on the runners, and a skip fails the run.
  it.each([
    ["core", []],
    ["full", ["--full"]],
  ])("runs each suite of the %s tier once, except those on the cluster", (_, tier) => {
    const selected = jobs.flatMap(({ suites }) => select([...tier, ...suites.split(/\s+/)]));
    const runnable = select(tier).filter(({ command }) => !command.includes("with-cluster.sh"));
    expect(selected.map(({ name }) => name).sort()).toEqual(
      runnable.map(({ name }) => name).sort(),
    );
  });
});
