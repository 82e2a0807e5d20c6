// Checks the npm package `ringwall` in an empty folder.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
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
import { join } from "node:path";
import { beforeAll, it } from "vitest";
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

it("the packed command runs", { tags: "core" }, () => {
  const printed = run("npx", ["--yes", "--package", COMMAND, "ringwall", "version"], project);
  assert.equal(printed.trim(), `ringwall ${VERSION} (node ${process.versions.node})`);
});

it("the command prints one line on a Node that is too old", { tags: "core" }, () => {
  const old = 'Object.defineProperty(process.versions, "node", { value: "24.21.0" });';
  const start = ["--eval", `${old} require("./package/command.cjs")`, "--input-type=commonjs"];
  const { status, stderr } = spawnSync(process.execPath, start, {
    cwd: project,
    encoding: "utf8",
  });
  assert.deepEqual(
    [status, stderr],
    [1, "ringwall needs Node 26 or newer; this is Node 24.21.0\n"],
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
