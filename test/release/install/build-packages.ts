import { mkdirSync, mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bundlePrograms } from "../../../scripts/release/bundles.ts";
import { packForHosts } from "../../../scripts/release/host-packages.ts";
import { packCommand } from "../../../scripts/release/npm-package.ts";
import { missingPrerequisites } from "./prerequisites.ts";

/**
 * Builds the host packages as `pnpm release` does, and names their folder in RINGWALL_TEST_RELEASE.
 * If that variable is already set, the suite tests the packages in that folder.
 */
export default async function setUp(): Promise<void> {
  const missing = missingPrerequisites();
  if (missing.length > 0) {
    process.stderr.write(`skipped: the install suite needs ${missing.join(", ")}\n`);
    return;
  }
  if (process.env.RINGWALL_TEST_RELEASE) return;
  const root = join(import.meta.dirname, "../../..");
  const { version } = JSON.parse(readFileSync(join(root, "packages/cli/package.json"), "utf8"));
  const programs = mkdtempSync(join(tmpdir(), "release-"));
  const out = join(programs, "out");
  mkdirSync(out);
  await bundlePrograms(root, programs);
  packCommand(root, programs, version, out);
  const npmPackage = join(out, `ringwall-${version}.tgz`);
  await packForHosts({ root, version, npmPackage, scratch: join(programs, "hosts"), out });
  process.env.RINGWALL_TEST_RELEASE = out;
}
