/** Finds out whether a node can run the gate. A plugin that the runtime cannot run fails every pod. */
import { lstat, readdir, readFile, readlink, stat, statfs } from "node:fs/promises";
import { basename, dirname, extname, isAbsolute, join } from "node:path";
import type { BootGateState } from "@ringwall/wire";
import type { GateDirectories } from "./gate-paths.ts";

/** `sh` can also be a link to a program that runs no scripts. */
const SHELLS: ReadonlySet<string> = new Set(["sh", "ash", "bash", "busybox", "dash"]);
const CONFIG_EXTENSIONS: ReadonlySet<string> = new Set([".conf", ".conflist", ".json"]);
/** The CNI specification's rule for the name of a network. */
const NETWORK_NAME = /^[a-zA-Z0-9][\w.-]*$/;
/** tmpfs, ramfs and overlayfs, from linux/magic.h. */
const MEMORY_FILE_SYSTEMS: ReadonlySet<number> = new Set([0x01021994, 0x858458f6, 0x794c7630]);

/** The name of the network that the gate can join, or why there is none. */
export type Inspection = { readonly network: string } | { readonly obstacle: BootGateState };

/** `shell` is the node's /bin/sh, as this process sees it. */
export async function inspectNode(
  { config, bin }: GateDirectories,
  shell: string,
): Promise<Inspection> {
  if (!(await isShell(shell))) return { obstacle: "no-shell" };
  const file = await findPodNetwork(config);
  if (file === undefined) return { obstacle: "no-network" };
  // libcni reads the network's folder only for a list.
  if (extname(file) !== ".conflist") return { obstacle: "not-chainable" };
  const list = await readFile(file, "utf8")
    .then((text): Record<string, unknown> | null => JSON.parse(text))
    .catch(() => null);
  const { name, plugins, loadOnlyInlinedPlugins } = list ?? {};
  if (typeof name !== "string" || !NETWORK_NAME.test(name)) return { obstacle: "no-network" };
  const isInlinedOnly = String(loadOnlyInlinedPlugins).toLowerCase() === "true";
  if (isInlinedOnly || !Array.isArray(plugins) || plugins.length === 0) {
    return { obstacle: "not-chainable" };
  }
  // A directory that lacks one of the network's plugins may not be the one that the runtime uses.
  const programs = await readdir(bin).catch((): string[] => []);
  const hasAll = plugins.every((plugin) => programs.includes(plugin?.type));
  return hasAll ? { network: name } : { obstacle: "no-plugins" };
}

/** True for a file system that usually loses its files at a reboot. */
export async function isInMemory(directory: string): Promise<boolean> {
  return MEMORY_FILE_SYSTEMS.has((await statfs(directory)).type);
}

/** containerd and CRI-O give pods the network of the first file by name. */
async function findPodNetwork(directory: string): Promise<string | undefined> {
  const entries = await readdir(directory, { withFileTypes: true }).catch(() => []);
  const [first] = entries
    .filter((entry) => !entry.isDirectory() && CONFIG_EXTENSIONS.has(extname(entry.name)))
    .map(({ name }) => name)
    .sort();
  return first === undefined ? undefined : join(directory, first);
}

async function isShell(path: string): Promise<boolean> {
  try {
    if ((await lstat(path)).isFile()) return true;
    const target = await readlink(path);
    if (!SHELLS.has(basename(target))) return false;
    // A container cannot follow a link that leaves the mounted directory.
    return isAbsolute(target) || dirname(target) !== "." || (await stat(path)).isFile();
  } catch {
    return false;
  }
}
