// Installs the workspace's dependencies. Plain JavaScript, like bootstrap.mjs.
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

/**
 * Installs the locked dependencies unless the last install saw the same lockfile and pnpm version.
 * `options` go to `pnpm install`. Throws an Error with pnpm's output.
 */
export function installDependencies(root, say, options = []) {
  const { packageManager } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const lock = readFileSync(join(root, "pnpm-lock.yaml"));
  const wanted = createHash("sha256").update(lock).update(packageManager).digest("hex");
  const stamp = join(root, "node_modules", ".ringwall-installed");
  if (existsSync(stamp) && readFileSync(stamp, "utf8") === wanted) return;
  say(`installing dependencies with ${packageManager} (about a minute the first time)`);
  const npx = process.platform === "win32" ? "npx.cmd" : "npx";
  const run = spawnSync(
    npx,
    ["-y", packageManager, "install", "--frozen-lockfile", "--reporter=append-only", ...options],
    { cwd: root, encoding: "utf8", stdio: ["ignore", "pipe", "pipe"] },
  );
  if (run.status !== 0) {
    throw new Error(
      `${run.stdout ?? ""}${run.stderr ?? ""}` +
        `The dependencies could not be installed (${run.error?.message ?? `exit ${run.status}`}).\n` +
        `By hand: npx ${packageManager} install --frozen-lockfile; it needs the npm registry.`,
    );
  }
  mkdirSync(dirname(stamp), { recursive: true });
  writeFileSync(stamp, wanted);
}
