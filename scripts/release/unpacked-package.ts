import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bundlePrograms } from "./bundles.ts";
import { packCommand } from "./npm-package.ts";

/** Builds the npm package `ringwall` as a release does, and unpacks it into `folder`. */
export async function buildUnpacked(root: string, folder: string): Promise<void> {
  const { version } = JSON.parse(
    readFileSync(join(root, "packages/operator/cli/package.json"), "utf8"),
  );
  const scratch = mkdtempSync(join(tmpdir(), "ringwall-package-"));
  try {
    await bundlePrograms(root, scratch);
    packCommand(root, scratch, version, scratch);
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder, { recursive: true });
    const archive = join(scratch, `ringwall-${version}.tgz`);
    execFileSync("tar", ["-xzf", archive, "--strip-components=1", "-C", folder]);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}
