import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, it } from "vitest";
import { provideCondaProgram } from "../../../scripts/conda-program.ts";
import { askedFiles } from "../../support/docs/commands.ts";
import { ROOT } from "../../support/plane/paths.ts";

it("the guide's workflow passes actionlint", { timeout: 300_000 }, () => {
  const { status, stdout } = spawnSync(provideCondaProgram("actionlint"), ["-"], {
    encoding: "utf8",
    input: askedFiles("docs/policies/ci.md")[0]?.text,
  });
  expect({ status, stdout }).toEqual({ status: 0, stdout: "" });
});

it("the GitHub workflow passes actionlint", { timeout: 300_000 }, () => {
  const workflow = join(ROOT, ".github/workflows/ci.yml");
  const { status, stdout } = spawnSync(provideCondaProgram("actionlint"), [workflow], {
    encoding: "utf8",
  });
  expect({ status, stdout }).toEqual({ status: 0, stdout: "" });
});
