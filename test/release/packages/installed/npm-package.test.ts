// Checks the npm package `ringwall` in an empty folder.
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  globSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { beforeAll, inject, it } from "vitest";
import { FILES } from "../../../../scripts/bundle-console.ts";
import { VERSION } from "../../../../scripts/versions.ts";
import { ELF_MACHINES, readElfMachine } from "../elf.ts";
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

it("the package has koffi's binaries for x64 and arm64, with glibc and with musl", () => {
  for (const [processor, machine] of Object.entries(ELF_MACHINES)) {
    for (const [libc, library] of Object.entries({ glibc: "libc.so.6", musl: "libc.musl-" })) {
      const file = join(project, `package/koffi-${processor}-${libc}.node`);
      assert.equal(readElfMachine(file), machine);
      assert.ok(readFileSync(file).includes(library), `${file} does not link to ${library}`);
    }
  }
});

it.each([
  ["missing", (file: string) => rmSync(file)],
  ["damaged", (file: string) => writeFileSync(file, "")],
])("the CLI runs if koffi's binaries are %s", (state, spoil) => {
  const copy = join(project, state);
  cpSync(join(project, "package"), copy, { recursive: true });
  for (const file of globSync(join(copy, "*.node"))) spoil(file);
  const cli = (...args: string[]) =>
    spawnSync(process.execPath, ["command.cjs", ...args], { cwd: copy, encoding: "utf8" });
  assert.equal(cli("lint", "repo", "examples/shop").status, 0);
  assert.equal(cli("agent", "--help").status, 0);
  assert.match(cli("doctor", "--host").stdout, /\d+ failed/);
});
