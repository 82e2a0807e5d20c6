import { existsSync } from "node:fs";
import { cp, mkdir, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { OperatorError, systemCode } from "@ringwall/basics";
import { BACKUP_FOLDER, initKeys, SERVICE_NAMES } from "@ringwall/keys";
import { writeConsoleSecrets } from "./console-setup.ts";
import { type Server, writeServerFolder } from "./server-folder.ts";
import type { SingleServer } from "./single-server.ts";
import { CONSOLE_FOLDER, CONSOLE_KEYS } from "./units.ts";

/** Everything that `ringwall server init` writes. */
export interface Installation {
  /** Absolute path. */
  readonly directory: string;
  /** The NATS URLs that hosts and people connect to. */
  readonly url: string;
  readonly prefix: string;
  readonly servers: readonly Server[];
  /** The single server whose keys are copied. Undefined: create new keys. */
  readonly origin?: SingleServer | undefined;
}

/** The key folders that a cluster's server gets: neither `root` nor a person's credentials. */
const SERVER_KEYS = ["nats", ...SERVICE_NAMES];

/** Returns the folder of one server: a subfolder in a cluster, or else the directory itself. */
export function folderOf({ directory }: Installation, server: Server): string {
  return server.peers.length > 0 ? join(directory, server.name) : directory;
}

/** Throws OperatorError `refused` unless `directory` is missing or empty. */
export async function requireEmpty(directory: string, hint: string): Promise<void> {
  const entries = await readdir(directory).catch((error: unknown) => {
    if (systemCode(error) === "ENOENT") return [];
    throw writeError(directory, error);
  });
  if (entries.length > 0) {
    throw new OperatorError("refused", `${directory} is not empty; nothing was changed`, { hint });
  }
}

/** Writes an installation into an empty directory, and empties the directory again on failure. */
export async function writeInstallation(installation: Installation): Promise<void> {
  const { directory } = installation;
  try {
    await mkdir(directory, { recursive: true });
    // Not recursive: of two concurrent runs, only one gets past this line.
    await mkdir(join(directory, "keys"), { mode: 0o700 });
  } catch (error) {
    throw writeError(directory, error);
  }
  try {
    await writeFiles(installation);
  } catch (error) {
    for (const name of await readdir(directory)) {
      await rm(join(directory, name), { recursive: true });
    }
    throw writeError(directory, error);
  }
}

async function writeFiles(installation: Installation): Promise<void> {
  const { directory, url, prefix, servers, origin } = installation;
  const keys = join(directory, "keys");
  const isCluster = servers.length > 1;
  const routeHosts = [...new Set(servers.map(({ address }) => address.host))];
  if (origin !== undefined) await copyFrom(origin, "keys", directory);
  const root = await initKeys(keys, {
    prefix,
    url,
    nowMs: Date.now(),
    ...(isCluster && { routeHosts }),
  });
  for (const server of servers) {
    const folder = folderOf(installation, server);
    if (isCluster) await copyServerKeys(keys, folder);
    if (server.console !== undefined) {
      await writeConsoleSecrets(folder, server.console, { keys, root, prefix, url });
    }
    if (origin !== undefined && server.keptConsole !== undefined) await copyConsole(origin, folder);
    await writeServerFolder(folder, server);
  }
}

/** Copies the key folders that a cluster's server gets into its folder, over those that it has. */
export async function copyServerKeys(keys: string, folder: string): Promise<void> {
  await mkdir(join(folder, "keys"), { recursive: true, mode: 0o700 });
  // The folder of a server that 0.8.0 set up has no keys for backups.
  const backup = existsSync(join(keys, BACKUP_FOLDER)) ? [BACKUP_FOLDER] : [];
  for (const name of [...SERVER_KEYS, ...backup])
    await cp(join(keys, name), join(folder, "keys", name), { recursive: true });
}

/** Copies the keys and secrets of another server's console. */
export async function copyConsole(origin: SingleServer, folder: string): Promise<void> {
  for (const name of [CONSOLE_KEYS, CONSOLE_FOLDER]) await copyFrom(origin, name, folder);
}

/** Follows links, such as one to offline root keys, so that no later write changes the original. */
function copyFrom({ directory }: SingleServer, name: string, target: string): Promise<void> {
  return cp(join(directory, name), join(target, name), { recursive: true, dereference: true });
}

/** Turns a failed system call into an OperatorError. Returns any other error as it is. */
export function writeError(directory: string, error: unknown): unknown {
  const code = systemCode(error);
  if (code === undefined) return error;
  const isDenied = code === "EACCES" || code === "EPERM";
  return new OperatorError(
    isDenied ? "denied" : "refused",
    `cannot write to ${directory} (${code})`,
    {
      hint: `${isDenied ? "run this command as root, or " : ""}choose another directory with --dir`,
    },
  );
}
