import { execFileSync } from "node:child_process";
import { existsSync, globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";
import { PACKAGE_FOLDERS } from "../../scripts/workspace.ts";

const ROOT = join(import.meta.dirname, "../..");
const SCRIPT_PATH =
  /(?<=new URL\(\s*")[^"]+\.(?:ts|mjs)(?=",\s*import\.meta\.url)|(?<=import\.meta\.dirname,\s*")[^"]+\.(?:ts|mjs)(?=")/g;

// tsc does not follow these paths, and CI runs no benchmarks.
it("every script that a test or a benchmark names by a relative path exists", () => {
  const files = execFileSync("git", ["ls-files", "test/*.ts"], { cwd: ROOT, encoding: "utf8" });
  const scripts = files
    .trim()
    .split("\n")
    .flatMap((file) =>
      (readFileSync(join(ROOT, file), "utf8").match(SCRIPT_PATH) ?? []).map((path) =>
        join(dirname(file), path),
      ),
    );
  expect(scripts.length).toBeGreaterThan(0);
  expect(scripts.filter((script) => !existsSync(join(ROOT, script)))).toEqual([]);
});

// Turborepo ignores an input that matches nothing, and would then take a stale result from its cache.
it("every input that a turbo.json names exists", () => {
  const inputs = globSync(["turbo.json", "test/turbo.json", `${PACKAGE_FOLDERS}/turbo.json`], {
    cwd: ROOT,
  })
    .flatMap((file) => Object.values(JSON.parse(readFileSync(join(ROOT, file), "utf8")).tasks))
    .flatMap((task) => task.inputs ?? [])
    .filter((input) => input.startsWith("$TURBO_ROOT$/"))
    .flatMap((input) => {
      const [, before, choices, after] = /^[^/]+\/([^{]*)(?:\{(.*)\})?(.*)$/.exec(input);
      return (choices ?? "").split(",").map((choice) => before + choice + after);
    });
  expect(inputs.length).toBeGreaterThan(0);
  const isMissing = (input) => globSync(input.replace("**", "*"), { cwd: ROOT }).length === 0;
  expect(inputs.filter(isMissing)).toEqual([]);
});
