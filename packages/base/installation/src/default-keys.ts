import { existsSync, lstatSync, realpathSync } from "node:fs";
import { mkdir, rm, symlink } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, join } from "node:path";

/** Where a server's files are installed. */
export const SERVER_DIRECTORY = "/etc/ringwall-server";

const SYSTEM_KEYS = join(SERVER_DIRECTORY, "keys");

/** Returns the directory of this user's Ringwall settings. */
export function userDirectory(): string {
  return join(process.env.XDG_CONFIG_HOME || join(homedir(), ".config"), "ringwall");
}

function userLink(): string {
  return join(userDirectory(), "keys");
}

/** Returns the keys directory that `ringwall server init` wrote for this user or this machine. */
export function findDefaultKeys(): string | undefined {
  const found = [userLink(), SYSTEM_KEYS].find((keys) => existsSync(keys));
  return found === undefined ? undefined : realpathSync(found);
}

/**
 * Makes `keys` the default of later commands, unless another installation is the default: commands
 * must not silently switch to a different control plane. Returns whether `keys` is the default.
 */
export async function setDefaultKeys(keys: string): Promise<boolean> {
  const link = userLink();
  if (findDefaultKeys() === undefined) {
    // Remove a dangling link left by a deleted installation.
    if (lstatSync(link, { throwIfNoEntry: false })?.isSymbolicLink()) await rm(link);
    await mkdir(dirname(link), { recursive: true });
    await symlink(keys, link);
  }
  return findDefaultKeys() === realpathSync(keys);
}
