import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { ownCgroup } from "./machine.ts";

/** Debian packages, each with one of its programs. */
type Programs = Readonly<Record<string, string>>;

const PROGRAMS: Programs = {
  apt: "apt",
  systemd: "systemctl",
  rpm: "rpmbuild",
  nftables: "nft",
  iproute2: "ip",
};

/** The further packages of the tests that manage several servers over SSH. */
export const LAN_PROGRAMS: Programs = {
  "dropbear-bin": "dropbear",
  "openssh-client": "ssh",
  jq: "jq",
};

/** Returns what this machine lacks to run the suite. The tests are skipped unless the list is empty. */
export function missingPrerequisites(further: Programs = {}): string[] {
  if (process.platform !== "linux" || process.getuid?.() !== 0) return ["root on Linux"];
  const succeeds = (script: string) => spawnSync("sh", ["-c", script]).status === 0;
  const present = {
    namespaces: succeeds("unshare --mount --net --pid --cgroup --fork true"),
    overlayfs:
      /\boverlay$/m.test(readFileSync("/proc/filesystems", "utf8")) || succeeds("modinfo overlay"),
    "a writable cgroup v2 hierarchy": ownCgroup() !== undefined,
    ...Object.fromEntries(
      Object.entries({ ...PROGRAMS, ...further }).map(([name, program]) => [
        `the package ${name}`,
        succeeds(`command -v ${program}`),
      ]),
    ),
  };
  return Object.entries(present).flatMap(([name, isPresent]) => (isPresent ? [] : [name]));
}
