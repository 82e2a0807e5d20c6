// Checks the npm package `ringwall` in an empty folder.
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { beforeAll, inject, it } from "vitest";
import { FILES } from "../../../../scripts/bundle-console.ts";
import { VERSION } from "../../../../scripts/versions.ts";
import { RELEASE } from "../release.ts";
import { run } from "../run-program.ts";

const COMMAND = join(RELEASE, `ringwall-${VERSION}.tgz`);

const project = mkdtempSync(join(tmpdir(), "ringwall-npm-"));

beforeAll(() => {
  run("tar", ["-xzf", COMMAND], project);
});

for (const [age, node] of Object.entries(inject("nodes"))) {
  it(`the packed command runs on the ${age} Node`, { tags: "core" }, () => {
    const version = run(node, ["--version"], project).trim();
    const npx = ["--yes", "--package", COMMAND, "ringwall", "version"];
    const path = `${dirname(node)}:${process.env.PATH}`;
    const environment = { ...process.env, PATH: path };
    const printed = execFileSync("npx", npx, {
      cwd: project,
      encoding: "utf8",
      env: environment,
    });
    assert.equal(printed.trim(), `ringwall ${VERSION} (node ${version.slice(1)})`);
  });
}

it("the command prints one line on a Node that is too old", { tags: "core" }, () => {
  const old = 'Object.defineProperty(process.versions, "node", { value: "16.20.2" });';
  const start = ["--eval", `${old} require("./package/command.cjs")`, "--input-type=commonjs"];
  const { status, stderr } = spawnSync(process.execPath, start, {
    cwd: project,
    encoding: "utf8",
  });
  assert.deepEqual(
    [status, stderr],
    [1, "ringwall needs Node 20.19 or newer; this is Node 16.20.2\n"],
  );
});

it("the console's page comes with the command", { tags: "core" }, () => {
  const missing = FILES.filter((name) => !existsSync(join(project, "package", "console", name)));
  assert.deepEqual(missing, []);
});
