import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { systemCode } from "@ringwall/basics";
import { names, STREAMS } from "@ringwall/streams";

// nats-server keeps a stream in <store_dir>/jetstream/<account>/streams/<name>, and can't
// rename an account: https://github.com/nats-io/nats-server/issues/4138

/** The account of a server without accounts. Format 1 keeps its streams there. */
export const GLOBAL_ACCOUNT = "$G";

/** The directory of one account in a store. */
export function accountDirectory(store: string, account: string): string {
  return join(store, "jetstream", account);
}

/** Sorted entries of a directory; empty if the directory does not exist. */
export async function listDirectory(directory: string): Promise<string[]> {
  try {
    return (await readdir(directory)).sort();
  } catch (error) {
    if (systemCode(error) === "ENOENT" || systemCode(error) === "ENOTDIR") return [];
    throw error;
  }
}

/** The streams in a directory that belong to the control plane with this prefix. */
export async function listStreams(directory: string, prefix: string): Promise<string[]> {
  const own = new Set(STREAMS.map(names(prefix).stream));
  return (await listDirectory(directory)).filter((name) => own.has(name));
}

/** True if the CONFIG stream in this directory of streams has stored a commit. */
export async function hasCommits(streams: string, prefix: string): Promise<boolean> {
  const messages = join(streams, names(prefix).stream("CONFIG"), "msgs");
  const blocks = (await listDirectory(messages)).filter((name) => name.endsWith(".blk"));
  const stats = await Promise.all(blocks.map((name) => stat(join(messages, name))));
  return stats.some(({ size }) => size > 0);
}

/** True if a clustered server has used the store: its system account then holds Raft logs. */
export async function isClusterStore(store: string): Promise<boolean> {
  for (const account of await listDirectory(join(store, "jetstream"))) {
    const groups = await listDirectory(join(accountDirectory(store, account), "_js_"));
    if (groups.length > 0) return true;
  }
  return false;
}

/** True if nats-server has encrypted the stream, with a key that depends on the account name. */
export async function isEncrypted(stream: string): Promise<boolean> {
  return (await listDirectory(stream)).includes("meta.key");
}
