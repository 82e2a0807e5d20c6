import { existsSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import type { Address } from "@ringwall/text-formats";
import { parseRouteAddress } from "./address.ts";
import { NATS_UNIT_FILE } from "./units.ts";

/** The folder of a cluster's server, and what its nats.conf says about the cluster. */
export interface ClusterFolder {
  readonly folder: string;
  readonly name: string;
  readonly address: Address;
  readonly peers: readonly Address[];
  readonly hasUnits: boolean;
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
