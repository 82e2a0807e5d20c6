import { execFile, execFileSync } from "node:child_process";
import { cpSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { OLDEST_SUPPORTED } from "../../packages/host/host-setup/src/checks/host-versions.ts";
import {
  architecture,
  CONFIGURATION,
  DESCRIPTION,
  type HostTree,
  REVISION,
  SUMMARY,
} from "./host-tree.ts";

/** Packs the tree as a .deb. */
export async function packDebian(
  root: string,
  tree: HostTree,
  scratch: string,
  out: string,
): Promise<void> {
  const folder = join(scratch, "debian");
  execFileSync("cp", ["--archive", tree.folder, folder]);
  cpSync(join(root, "deploy/debian/scripts"), join(folder, "DEBIAN"), { recursive: true });
  execFileSync("chmod", ["-R", "755", join(folder, "DEBIAN")]);
  // postinst writes the configuration if it is missing.
  rmSync(join(folder, CONFIGURATION));
  writeFileSync(join(folder, "DEBIAN/control"), control(tree));
  const file = join(out, `ringwall-agent_${tree.version}-${REVISION}_${architecture().debian}.deb`);
  const options = ["--root-owner-group", "-Zzstd", "-z3"];
  await promisify(execFile)("dpkg-deb", [...options, "--build", folder, file]);
}

function control({ folder, version, glibc }: HostTree): string {
  const kibibytes = Number.parseInt(execFileSync("du", ["-sk", folder], { encoding: "utf8" }), 10);
  return [
    "Package: ringwall-agent",
    `Version: ${version}-${REVISION}`,
    `Architecture: ${architecture().debian}`,
    "Maintainer: Ringwall <ringwall@localhost>",
    `Installed-Size: ${kibibytes}`,
    "Section: net",
    "Priority: optional",
    // The agent and `ringwall doctor` list listening sockets with `ss`, from iproute2.
    `Depends: libc6 (>= ${glibc}), libstdc++6, libatomic1, iproute2, nftables (>= ${OLDEST_SUPPORTED.nft})`,
    `Description: ${SUMMARY}`,
    ...DESCRIPTION.map((line) => ` ${line}`),
    "",
  ].join("\n");
}
