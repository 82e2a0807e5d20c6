import { readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";

/** The plugin's `type` in a CNI configuration, which is also the name of its file. */
export const PLUGIN_NAME = "ringwall-gate";

/** The plugin's configuration, in the folder that has the network's name. */
export const DROP_IN_NAME = "ringwall-gate.conf";

/** The directories that the agent, the installer and the plugin share. Each has the same path for all. */
export interface GateDirectories {
  /** Where the container runtime reads CNI configurations. The agent does not use it. */
  readonly config: string;
  /** Where the container runtime looks for CNI plugins. The agent does not use it. */
  readonly bin: string;
  readonly state: string;
  readonly runtime: string;
  readonly proc: string;
}

/** The files of the boot gate. */
export interface GatePaths {
  readonly plugin: string;
  /** Written and deleted to make the runtime read its CNI configuration again. */
  readonly reload: string;
  /** On disk while the gate is installed: `on BOOT_ID SURVIVAL`, or `off`. */
  readonly record: string;
  /** From the agent: `open BOOT_ID UPTIME`, or `held BOOT_ID UPTIME` while it is loading the rules. */
  readonly mark: string;
  /** From the installer, after each check: `STATE BOOT_ID UPTIME`. */
  readonly report: string;
  /** From the plugin, for its last pod: `BOOT_ID NETWORK`. */
  readonly called: string;
  /** From the plugin, for the first pod that it held: `BOOT_ID UPTIME`. */
  readonly firstHeld: string;
  readonly bootId: string;
  readonly uptime: string;
}

export function gatePathsOf({ config, bin, state, runtime, proc }: GateDirectories): GatePaths {
  return {
    plugin: join(bin, PLUGIN_NAME),
    reload: join(config, ".ringwall-reload"),
    record: join(state, "boot-gate"),
    mark: join(runtime, "boot-gate"),
    report: join(runtime, "boot-gate-report"),
    called: join(runtime, "boot-gate-called"),
    // The gate must give up even if the runtime directory cannot be created.
    firstHeld: join(runtime, "..", PLUGIN_NAME),
    bootId: join(proc, "sys/kernel/random/boot_id"),
    uptime: join(proc, "uptime"),
  };
}

/** The present boot, and the whole seconds since it began. */
export interface BootTime {
  readonly bootId: string;
  readonly uptime: number;
}

/** A word that one process has left for another in this boot. */
export interface Note {
  readonly word: string;
  /** When it was written. NaN if the file does not say. */
  readonly uptime: number;
}

export async function readBootTime(paths: GatePaths): Promise<BootTime> {
  const uptime = Number.parseInt(await readLine(paths.uptime), 10);
  return { bootId: await readLine(paths.bootId), uptime };
}

/** Reads `mark` or `report`. Returns undefined if the file is missing or from another boot. */
export async function readNote(path: string, { bootId }: BootTime): Promise<Note | undefined> {
  const [word = "", boot, uptime] = (await readLine(path)).split(" ");
  return boot === bootId ? { word, uptime: Number(uptime) } : undefined;
}

export async function writeNote(path: string, word: string, now: BootTime): Promise<void> {
  await writeFile(`${path}.tmp`, `${word} ${now.bootId} ${now.uptime}\n`);
  await rename(`${path}.tmp`, path);
}

/** Returns "" if the file cannot be read. */
export async function readLine(path: string): Promise<string> {
  return (await readFile(path, "utf8").catch(() => "")).trim();
}
