import { readFileSync } from "node:fs";
import type { Context } from "./context.ts";
import { writePrivateFile } from "./secret-file.ts";

/** The file of a keys folder that lists the servers which the context's cluster has announced. */
export const SERVERS_FILE = "servers.json";
/** Each address that no longer answers can delay a connection by one timeout. */
const MAX_SERVERS = 4;

type Place = Pick<Context, "url" | "serversFile">;

/**
 * Returns the remembered servers as `host:port`, newest first. The file is a cache, so a damaged
 * one counts as empty. So does one that was written for another URL: a context that now names
 * another installation must not fall back to the previous one.
 */
export function readKnownServers({ url, serversFile }: Place): string[] {
  if (serversFile === undefined) return [];
  try {
    const stored = JSON.parse(readFileSync(serversFile, "utf8"));
    return stored.url === url ? stored.servers.filter(isAddress) : [];
  } catch {
    return [];
  }
}

/**
 * Adds servers to the file. Earlier ones stay while there is room, because a cluster announces only
 * the servers that are up. Does nothing in a folder that cannot be written, such as a mounted Secret.
 */
export async function rememberServers(place: Place, announced: readonly string[]): Promise<void> {
  const { url, serversFile } = place;
  const known = readKnownServers(place);
  const newest = announced.toSorted().slice(0, MAX_SERVERS);
  if (serversFile === undefined || newest.every((server) => known.includes(server))) return;
  const servers = [...new Set([...newest, ...known])].slice(0, MAX_SERVERS);
  await writePrivateFile(serversFile, `${JSON.stringify({ url, servers })}\n`).catch(
    () => undefined,
  );
}

function isAddress(value: unknown): boolean {
  return typeof value === "string" && URL.canParse(`nats://${value}`);
}
