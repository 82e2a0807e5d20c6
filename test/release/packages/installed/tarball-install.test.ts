// Installs the npm package's tarball, and runs the main job from it.
import assert from "node:assert/strict";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, it } from "vitest";
import { VERSION } from "../../../../scripts/versions.ts";
import { ROOT } from "../../../support/plane/paths.ts";
import { RELEASE } from "../release.ts";
import { run } from "../run-program.ts";
import { defineFirstRunTests } from "./first-run.ts";
import { User } from "./user.ts";

/** The end-to-end tests that use nothing but the `ringwall` command. */
const END_TO_END = ["test/system/e2e/shop.test.ts", "test/system/e2e/serve.test.ts"];

const folder = mkdtempSync(join(tmpdir(), "ringwall-tarball-"));
// The cache starts empty, so `dev` provides nats-server itself unless one is on PATH.
const user = new User(join(folder, "project"), join(folder, "cache"));

beforeAll(() => {
  user.run(`npm install --no-audit --no-fund '${join(RELEASE, `ringwall-${VERSION}.tgz`)}'`);
});

defineFirstRunTests({ user, typed: "npx ringwall", file: user.localCommand });

it("the end-to-end tests pass", runEndToEnd);

function runEndToEnd(): void {
  const vitest = join(ROOT, "node_modules/vitest/vitest.mjs");
  const printed = run(process.execPath, [vitest, "run", "--no-color", ...END_TO_END], ROOT, {
    ...user.environment,
    RINGWALL_E2E_COMMAND: user.localCommand,
  });
  // Vitest also exits with 0 when one of the names matches no file.
  assert.match(printed, new RegExp(`Test Files +${END_TO_END.length} passed`));
}
