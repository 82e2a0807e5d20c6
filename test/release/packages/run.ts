/**
 * `.ci/run packages -- [SUBJECT...]` uses the release outside the checkout, as users
 * would. Without subjects, `git` runs only in the full tier, because it builds the package twice more.
 * The last line is `N passed, M failed, K skipped`.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { IS_FULL_TIER } from "../../support/tier.ts";
import { check, run, totals } from "./checks.ts";
import { checkGitInstall } from "./git-install.ts";
import { checkHostPackages } from "./host-packages.ts";
import { checkLibraries } from "./libraries.ts";
import { checkNpmPackage } from "./npm-package.ts";
import { checkOwnPrograms } from "./own-programs.ts";
import { provideRelease, RELEASE } from "./release.ts";
import { checkTarballInstall } from "./tarball-install.ts";

/** Each subject gets an empty folder, which is removed afterwards. */
const SUBJECTS: Readonly<Record<string, (folder: string) => Promise<void>>> = {
  libraries: checkLibraries,
  examples: checkOwnPrograms,
  npm: checkNpmPackage,
  tarball: checkTarballInstall,
  hosts: checkHostPackages,
  git: checkGitInstall,
};

const { positionals } = parseArgs({ allowPositionals: true });
const unknown = positionals.find((name) => !Object.hasOwn(SUBJECTS, name));
if (unknown !== undefined) {
  process.stderr.write(`unknown subject "${unknown}": ${Object.keys(SUBJECTS).join(", ")}\n`);
  process.exit(2);
}

await provideRelease();
await check("SHA-256 sums", () => {
  run("sha256sum", ["--check", "--strict", "SHA256SUMS"], RELEASE);
});
for (const [name, checkSubject] of Object.entries(SUBJECTS)) {
  const isDefault = IS_FULL_TIER || name !== "git";
  if (!(positionals.length > 0 ? positionals.includes(name) : isDefault)) continue;
  const folder = mkdtempSync(join(tmpdir(), `ringwall-${name}-`));
  try {
    await checkSubject(folder);
  } catch (error) {
    // A failure outside a check must not hide the other subjects.
    await check(`${name}: setup`, () => Promise.reject(error));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
process.stdout.write(
  `${totals.passed} passed, ${totals.failed} failed, ${totals.skipped} skipped\n`,
);
process.exitCode = totals.failed === 0 ? 0 : 1;
