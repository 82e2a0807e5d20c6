import { spawnSync } from "node:child_process";
import { existsSync, lstatSync } from "node:fs";
import { mkdir, symlink } from "node:fs/promises";
import { hostname } from "node:os";
import { relative, resolve } from "node:path";

/** The systemd unit of the packaged agent. */
export const AGENT_UNIT = "ringwall-agent";

/** The agent's default state directory. Under its unit, this is a link to PRIVATE_DIRECTORY. */
export const AGENT_STATE_DIRECTORY = "/var/lib/ringwall";

const PRIVATE_DIRECTORY = "/var/lib/private/ringwall";
const SYSTEMCTL_TIMEOUT_MS = 120_000;

/** Properties of a unit by name, as `systemctl show` prints them. Empty ones are left out. */
export type UnitProperties = Readonly<Record<string, string | undefined>>;

/** Returns the id that this machine gets unless it is given one. It may be invalid. */
export function defaultHostId(): string {
  return hostname().split(".")[0]?.toLowerCase() ?? "";
}

/** Runs systemctl, and returns its output. Throws if it fails. */
export function systemctl(...args: readonly string[]): string {
  const options = { encoding: "utf8", timeout: SYSTEMCTL_TIMEOUT_MS } as const;
  const { status, stdout, stderr, error } = spawnSync("systemctl", args, options);
  if (status !== 0)
    throw new Error(`systemctl ${args.join(" ")}: ${error?.message ?? stderr.trim()}`);
  return stdout;
}

/**
 * Returns a unit's properties, or undefined if systemd does not run or has no such unit. Throws if
 * systemd does not answer.
 */
export function readUnitProperties(unit: string): UnitProperties | undefined {
  // See sd_booted(3).
  if (!existsSync("/run/systemd/system")) return undefined;
  const lines = [...systemctl("show", unit).matchAll(/^(\w+)=(.+)$/gm)];
  const properties: UnitProperties = Object.fromEntries(lines.map((line) => line.slice(1)));
  return properties.LoadState === "not-found" ? undefined : properties;
}

/**
 * Creates a missing state directory as systemd does for the agent's dynamic user: in
 * /var/lib/private, with a link. systemd would otherwise have to move the directory there, which
 * SELinux's targeted policy does not allow. Does nothing for another path, or without that unit.
 */
export async function prepareStateDirectory(path: string): Promise<void> {
  if (resolve(path) !== AGENT_STATE_DIRECTORY || existsSync(path)) return;
  if (process.getuid?.() !== 0 || readUnitProperties(AGENT_UNIT)?.DynamicUser !== "yes") return;
  await mkdir(PRIVATE_DIRECTORY, { recursive: true, mode: 0o700 });
  // The link remains when someone deletes only the directory.
  if (lstatSync(AGENT_STATE_DIRECTORY, { throwIfNoEntry: false }) === undefined)
    await symlink(relative("/var/lib", PRIVATE_DIRECTORY), AGENT_STATE_DIRECTORY);
}
