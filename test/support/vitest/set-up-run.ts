import { chmodSync, mkdtempSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { networkDirectoryOf } from "../../../packages/host/agent/src/runtime/runtime-directory.ts";
import { lockRuleset } from "../../../packages/host/agent/src/store/state-lock.ts";

/**
 * Vitest global setup: gives each run its own TMPDIR, which also holds test keys, and removes it
 * afterwards. Workers are killed from outside, so they cannot clean up themselves.
 */
export default async function setUp(): Promise<() => Promise<void>> {
  const folder = mkdtempSync(join(tmpdir(), "ringwall-tests-"));
  // Some tests run programs as another user.
  chmodSync(folder, 0o755);
  process.env.TMPDIR = folder;
  // For the tests that start a package's sources as a process.
  process.env.NODE_COMPILE_CACHE = join(folder, "compiled");
  // This applies to this run, and not to a Vitest that a test starts.
  delete process.env.RINGWALL_TEST_REPORT;
  // An agent enforces by default, and must never do so on this machine's own network. A test that
  // passes on no environment meets the lock instead, which only root can take, and needs.
  process.env.RINGWALL_BACKEND = "file";
  const unlock = await networkDirectoryOf({})
    .then(lockRuleset)
    .catch(() => undefined);
  return async () => {
    await unlock?.();
    // A worker that is still exiting can write to the compile cache.
    await rm(folder, { recursive: true, force: true, maxRetries: 5 });
  };
}
