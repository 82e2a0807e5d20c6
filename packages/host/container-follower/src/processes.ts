import { readdirSync, readFileSync, readlinkSync } from "node:fs";

/** What the host's processes reveal about its containers, without asking any engine. */
export interface ContainerProcesses {
  /** The engines that run as root. Podman has no daemon, so it counts while it has a container. */
  readonly engines: string[];
  /** The users who run rootless containers. */
  readonly rootlessUsers: string[];
}

/** The processes that supervise one container each. The kernel cuts names to 15 characters. */
const SUPERVISORS: ReadonlySet<string> = new Set(["conmon", "containerd-shim"]);

/** Searches the process table. `root` is the root of the file system. */
export function findContainerProcesses(root = ""): ContainerProcesses {
  const engines = new Set<string>();
  const uids = new Set<string>();
  for (const pid of readdirSync(`${root}/proc`)) {
    if (!/^\d/.test(pid)) continue;
    const read = (file: string): string => readOrEmpty(`${root}/proc/${pid}/${file}`);
    const name = read("comm").trim();
    if (name !== "dockerd" && !SUPERVISORS.has(name)) continue;
    const uid = /^Uid:\s+(\d+)/m.exec(read("status"))?.[1];
    if (uid === undefined) continue;
    if (uid !== "0") {
      if (SUPERVISORS.has(name)) uids.add(uid);
    } else if (!isInOtherNetwork(root, pid)) {
      if (name === "dockerd") engines.add("Docker");
      // CRI-O uses conmon too.
      if (name === "conmon" && read("cmdline").includes("podman")) engines.add("Podman");
    }
  }
  const accounts = uids.size === 0 ? [] : readOrEmpty(`${root}/etc/passwd`).split("\n");
  const nameOf = (uid: string): string =>
    accounts.map((line) => line.split(":")).find((fields) => fields[2] === uid)?.[0] ??
    `uid ${uid}`;
  return { engines: [...engines].sort(), rootlessUsers: [...uids].map(nameOf).sort() };
}

/** True for an engine inside a container. Only root can tell. */
function isInOtherNetwork(root: string, pid: string): boolean {
  try {
    return readlinkSync(`${root}/proc/${pid}/ns/net`) !== readlinkSync(`${root}/proc/self/ns/net`);
  } catch {
    return false;
  }
}

/** A process can end at any time. */
function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
