import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { parse, stringify } from "yaml";
import { provideCondaProgram } from "../../../scripts/conda-program.ts";
import { askedFiles } from "../../support/docs/commands.ts";
import { ROOT } from "../../support/plane/paths.ts";

// actionlint compares a step's inputs with action.yml only if the action is local.
it("the guide's workflow and its use of the action pass actionlint", { timeout: 300_000 }, () => {
  const workflow = askedFiles("docs/policies/ci.md")[0]?.text ?? "";
  const local = workflow.replace(/OWNER\/ringwall(\S+)@REF/g, ".$1");
  const lint = (input: string) => {
    const name = ["-stdin-filename", join(ROOT, ".github/workflows/ci.yml")];
    const program = provideCondaProgram("actionlint");
    const { status, stdout } = spawnSync(program, [...name, "-"], { encoding: "utf8", input });
    return { status, stdout };
  };
  expect(lint(workflow)).toEqual({ status: 0, stdout: "" });
  expect(lint(local)).toEqual({ status: 0, stdout: "" });
  expect(lint(local.replace("keys:", "key:")).stdout).toContain('input "key" is not defined');
});

// actionlint does not read the steps of a composite action, so they become a workflow's steps.
it("the action's steps pass actionlint", { timeout: 300_000 }, () => {
  const action = parse(readFileSync(join(ROOT, "deploy/github-action/action.yml"), "utf8"));
  const inputs = Object.keys(action.inputs).map((name) => [name, { type: "string" }]);
  const steps: { run?: string }[] = action.runs.steps;
  const input = stringify({
    on: { workflow_call: { inputs: Object.fromEntries(inputs) } },
    jobs: { action: { "runs-on": "ubuntu-latest", steps } },
  });
  const { status, stdout } = spawnSync(provideCondaProgram("actionlint"), ["-"], {
    encoding: "utf8",
    input,
  });
  expect({ status, stdout }).toEqual({ status: 0, stdout: "" });
  // An expression in a script would let its value run as code.
  expect(steps.filter(({ run }) => run?.includes("${{"))).toEqual([]);
});

it.each(["ci.yml", "newest.yml"])(
  "the GitHub workflow %s passes actionlint",
  { timeout: 300_000 },
  (name) => {
    const workflow = join(ROOT, ".github/workflows", name);
    const { status, stdout } = spawnSync(provideCondaProgram("actionlint"), [workflow], {
      encoding: "utf8",
    });
    expect({ status, stdout }).toEqual({ status: 0, stdout: "" });
  },
);
