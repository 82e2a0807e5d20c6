import { execFileSync } from "node:child_process";
import { ROOT } from "../../support/plane/paths.ts";

/** Installs Debian packages without starting their daemons. Prints only to stderr. */
export function installServers(...packages: readonly string[]): void {
  const install = `import("./scripts/ci/system-packages.mjs").then((m) =>
    process.exit(m.installServers(${JSON.stringify(packages)}) ? 0 : 1))`;
  execFileSync(process.execPath, ["--eval", install], { cwd: ROOT, stdio: ["ignore", 2, 2] });
}
