import { existsSync, readdirSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import type { Address } from "@ringwall/text-formats";
import { parseRouteAddress } from "./address.ts";
import { ignoreServerSecrets } from "./server-folder.ts";
import { ENVIRONMENT_FILE, NATS_UNIT_FILE } from "./units.ts";

/** Holds the folders of replaced servers. */
export const RETIRED_FOLDER = "replaced";

/** The folder of a cluster's server, and what its nats.conf says about the cluster. */
export interface ClusterFolder {
  readonly folder: string;
  readonly name: string;
  readonly address: Address;
  readonly peers: readonly Address[];
  readonly hasUnits: boolean;
}

/**
 * Makes Git ignore the secrets of the servers' folders that an older release has written: the
 * directory itself, its subfolders, and the folders of replaced servers.
 */
export function ignoreServerFolders(directory: string): void {
  const inside = (parent: string) =>
    existsSync(parent) ? readdirSync(parent).map((name) => join(parent, name)) : [];
  for (const folder of [
    directory,
    ...inside(directory),
    ...inside(join(directory, RETIRED_FOLDER)),
  ]) {
    const isServer = ["nats.conf", ENVIRONMENT_FILE, "keys"].every((name) =>
      existsSync(join(folder, name)),
    );
    if (isServer) ignoreServerSecrets(folder);
  }
}

/** Reads the servers' folders in a directory. Skips hidden folders and all other entries. */
export async function readClusterFolders(directory: string): Promise<ClusterFolder[]> {
  const folders: ClusterFolder[] = [];
  for (const entry of existsSync(directory) ? (await readdir(directory)).sort() : []) {
    const folder = join(directory, entry);
    if (entry.startsWith(".") || !existsSync(join(folder, "nats.conf"))) continue;
    const config = await readFile(join(folder, "nats.conf"), "utf8");
    const [name, route] = [/^server_name: "(.+)"/m, /^ +advertise: "(.+)"/m].map(
      (line) => line.exec(config)?.[1],
    );
    if (name === undefined || route === undefined) continue;
    const peers = [...config.matchAll(/^ +"nats-route:\/\/(.+)"/gm)].map(([, peer = ""]) =>
      parseRouteAddress(peer),
    );
    const hasUnits = existsSync(join(folder, NATS_UNIT_FILE));
    folders.push({ folder, name, address: parseRouteAddress(route), peers, hasUnits });
  }
  return folders;
}
