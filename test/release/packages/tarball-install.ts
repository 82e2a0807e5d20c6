import assert from "node:assert/strict";
import { join } from "node:path";
import { kernelObstacle } from "../../support/kernel/obstacle.ts";
import { IS_FULL_TIER } from "../../support/tier.ts";
import { check, oldestNode, ROOT, run, skip, VERSION } from "./checks.ts";
import { checkFirstRun } from "./first-run.ts";
import { RELEASE } from "./release.ts";
import { User } from "./user.ts";

/** The end-to-end tests that use nothing but the `ringwall` command. */
const END_TO_END = ["test/system/e2e/shop.test.ts", "test/system/e2e/serve.test.ts"];

/** Installs the npm package's tarball on the oldest Node, and runs the main job from it. */
export async function checkTarballInstall(folder: string): Promise<void> {
  const oldest = oldestNode();
  // The cache starts empty, so `dev` provides nats-server itself unless one is on PATH.
  const user = new User(join(folder, "project"), oldest, join(folder, "cache"));
  user.run(`npm install --no-audit --no-fund '${join(RELEASE, `ringwall-${VERSION}.tgz`)}'`);
  await checkFirstRun({ title: "tarball", user, typed: "npx ringwall", file: user.localCommand });
  if (!IS_FULL_TIER) return;
  for (const node of [oldest, process.execPath]) {
    const version = run(node, ["--version"], folder).trim();
    await check(`tarball: end-to-end tests on Node ${version}`, () => runEndToEnd(user, node));
  }
  const demo = "tarball: demo --kernel filters real packets as declared";
  const obstacle = kernelObstacle();
  if (obstacle !== undefined) return skip(demo, obstacle);
  await check(demo, () => {
    const lines = user.run("npx ringwall --json demo --kernel --once").trim().split("\n");
    const matrix = lines
      .map((line) => JSON.parse(line))
      .findLast(({ event }) => event === "matrix");
    assert.deepEqual(matrix.mismatches, []);
    assert.ok(matrix.passed > 0 && matrix.passed < matrix.tried, "some pass and some are dropped");
  });
}

function runEndToEnd(user: User, node: string): void {
  const vitest = join(ROOT, "node_modules/vitest/vitest.mjs");
  const printed = run(process.execPath, [vitest, "run", "--no-color", ...END_TO_END], ROOT, {
    ...user.environment,
    RINGWALL_E2E_COMMAND: user.localCommand,
    RINGWALL_E2E_NODE: node,
  });
  // Vitest also exits with 0 when one of the names matches no file.
  assert.match(printed, new RegExp(`Test Files +${END_TO_END.length} passed`));
}
