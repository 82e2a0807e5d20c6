// Installs from a git URL with plain npm, into a project and globally.
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { provideNatsServer } from "@ringwall/installation";
import { beforeAll, describe, it } from "vitest";
import { VERSION } from "../../../../scripts/versions.ts";
import { ROOT } from "../../../support/plane/paths.ts";
import { run } from "../run-program.ts";
import { defineFirstRunTests } from "./first-run.ts";
import { User } from "./user.ts";

const folder = mkdtempSync(join(tmpdir(), "ringwall-git-"));
const cache = join(folder, "cache");
const prefix = join(folder, "global");
const bin = join(prefix, "bin");

let url: string;
beforeAll(() => {
  url = commitWorkingTree(join(folder, "ringwall"));
});

const local = new User(join(folder, "project"), cache);

it("npm install from a git URL adds only the command", () => {
  local.run(`npm install --no-audit --no-fund '${url}'`);
  const version = `ringwall ${VERSION} (node ${process.versions.node})`;
  assert.equal(local.run("npx --no ringwall version").trim(), version);
  const installed = readdirSync(join(local.folder, "node_modules"));
  assert.deepEqual(
    installed.filter((name) => !name.startsWith(".")),
    ["ringwall"],
  );
});

const global = new User(join(folder, "empty"), cache, [bin]);

it("npm install --global works from a git URL", () => {
  global.run(`npm install --global --prefix '${prefix}' --no-audit --no-fund '${url}'`);
});

describe("the global installation", () => {
  beforeAll(async () => {
    // The tarball's checks cover the download; here nats-server is on PATH.
    const { path } = await provideNatsServer(process.env, () => undefined);
    symlinkSync(path, join(bin, "nats-server"));
  });

  defineFirstRunTests({ user: global, typed: "ringwall", file: join(bin, "ringwall") });
});

/** Commits the checkout's files, with uncommitted changes, to a new repository. Returns its npm URL. */
function commitWorkingTree(repository: string): string {
  run("git", ["init", "--quiet", "--bare", repository], ROOT);
  const git = ["--git-dir", repository, "--work-tree", ROOT, "-c", "commit.gpgSign=false"];
  const author = ["-c", "user.name=test", "-c", "user.email=test@localhost"];
  run("git", [...git, "add", "--all"], ROOT);
  run("git", [...git, ...author, "commit", "--quiet", "--message", "Snapshot"], ROOT);
  return `git+file://${repository}`;
}
