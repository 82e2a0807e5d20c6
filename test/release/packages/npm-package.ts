import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { FILES } from "../../../scripts/bundle-console.ts";
import { check, oldestNode, run, VERSION } from "./checks.ts";
import { RELEASE } from "./release.ts";

const COMMAND = join(RELEASE, `ringwall-${VERSION}.tgz`);

/** Checks the npm package `ringwall` in the empty folder `project`. */
export async function checkNpmPackage(project: string): Promise<void> {
  for (const node of [oldestNode(), process.execPath]) {
    const version = run(node, ["--version"], project).trim();
    await check(`ringwall: the packed command on Node ${version}`, () => {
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
  await check("ringwall: one line on a Node that is too old", () => {
    run("tar", ["-xzf", COMMAND], project);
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
  await check("ringwall: the console's page comes with it", () => {
    const missing = FILES.filter((name) => !existsSync(join(project, "package", "console", name)));
    assert.deepEqual(missing, []);
  });
}
