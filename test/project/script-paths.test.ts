import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";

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
