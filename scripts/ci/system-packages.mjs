// Installs the Debian packages that steps need.
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** The programs with which Debian's packages start their services, and enable them at boot. */
const SERVICE_HELPERS = ["invoke-rc.d", "update-rc.d", "deb-systemd-invoke", "deb-systemd-helper"];

/**
 * Installs the missing packages. Without root or apt it does nothing: the tests that lack a tool
 * then report a skip.
 * @param {readonly string[]} packages
 * @param {readonly string[]} [options] Further options of apt-get.
 * @returns {boolean} false if the installation failed
 */
export function installSystemPackages(packages, options = []) {
  if (process.getuid?.() !== 0 || spawnSync("apt-get", ["--version"]).error) return true;
  const missing = [...new Set(packages)].filter((name) => !isInstalled(name));
  if (missing.length === 0) return true;
  process.stdout.write(`Installing ${missing.join(", ")}\n`);
  const apt = (...args) =>
    spawnSync("apt-get", ["-qq", ...options, ...args], {
      stdio: ["ignore", "ignore", "inherit"],
      env: { ...process.env, DEBIAN_FRONTEND: "noninteractive" },
    }).status === 0;
  return apt("update") && apt("install", "-y", "--no-install-recommends", ...missing);
}

/**
 * Installs servers that tests start in their own namespaces. The machine runs none of them, now or after
 * a reboot. A policy-rc.d would still let the packages enable their units.
 * @param {readonly string[]} packages
 * @returns {boolean} false if the installation failed
 */
export function installServers(packages) {
  const folder = mkdtempSync(join(tmpdir(), "ringwall-apt-"));
  try {
    for (const name of SERVICE_HELPERS)
      writeFileSync(join(folder, name), "#!/bin/sh\n", { mode: 0o755 });
    const path = `DPkg::Path=${folder}:/usr/sbin:/usr/bin:/sbin:/bin`;
    return installSystemPackages(packages, ["-o", path]);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function isInstalled(name) {
  const query = ["--show", "--showformat", `\${db:Status-Status}`, name];
  return spawnSync("dpkg-query", query, { encoding: "utf8" }).stdout === "installed";
}
