import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, it } from "vitest";
import { provideCondaProgram } from "../../../scripts/conda-program.ts";
import { ROOT } from "../../support/plane/paths.ts";

it("the GitHub workflow passes actionlint", { timeout: 300_000 }, () => {
  const workflow = join(ROOT, ".github/workflows/ci.yml");
  const { status, stdout } = spawnSync(provideCondaProgram("actionlint"), [workflow], {
    encoding: "utf8",
  });
  expect({ status, stdout }).toEqual({ status: 0, stdout: "" });
});
