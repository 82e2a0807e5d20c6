import assert from "node:assert/strict";
import { readdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { provideNatsServer } from "@ringwall/installation";
import { check, oldestNode, ROOT, run, VERSION } from "./checks.ts";
import { checkFirstRun } from "./first-run.ts";
import { User } from "./user.ts";

/** Installs from a git URL with plain npm on the oldest Node, into a project and globally. */
export async function checkGitInstall(folder: string): Promise<void> {
  const url = commitWorkingTree(join(folder, "ringwall"));
  const node = oldestNode();
  const cache = join(folder, "cache");
  const prefix = join(folder, "global");
  const bin = join(prefix, "bin");

  const local = new User(join(folder, "project"), node, cache);
  await check("git: npm install", () => {
    local.run(`npm install --no-audit --no-fund '${url}'`);
    const version = `ringwall ${VERSION} (node ${run(node, ["--version"], folder).slice(1).trim()})`;
    assert.equal(local.run("npx --no ringwall version").trim(), version);
    const installed = readdirSync(join(local.folder, "node_modules"));
    assert.deepEqual(
      installed.filter((name) => !name.startsWith(".")),
      ["ringwall"],
    );
  });

  const global = new User(join(folder, "empty"), node, cache, [bin]);
  const isInstalled = await check("git: npm install --global", () => {
    global.run(`npm install --global --prefix '${prefix}' --no-audit --no-fund '${url}'`);
  });
  if (!isInstalled) return;
  // The tarball's checks cover the download; here nats-server is on PATH.
  const { path } = await provideNatsServer(process.env, () => undefined);
  symlinkSync(path, join(bin, "nats-server"));
  await checkFirstRun({
    title: "git",
    user: global,
    typed: "ringwall",
    file: join(bin, "ringwall"),
  });
}

/** Commits the checkout's files, with uncommitted changes, to a new repository. Returns its npm URL. */
function commitWorkingTree(repository: string): string {
  run("git", ["init", "--quiet", "--bare", repository], ROOT);
  const git = ["--git-dir", repository, "--work-tree", ROOT, "-c", "commit.gpgSign=false"];
  const author = ["-c", "user.name=test", "-c", "user.email=test@localhost"];
  run("git", [...git, "add", "--all"], ROOT);
  run("git", [...git, ...author, "commit", "--quiet", "--message", "Snapshot"], ROOT);
  return `git+file://${repository}`;
}
