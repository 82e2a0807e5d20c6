import { readFile, readlink, stat } from "node:fs/promises";
import { basename, dirname, isAbsolute, join } from "node:path";
import { listDirectory } from "./store-layout.ts";

/** A running nats-server that uses a store, or whose store could not be determined. */
export interface StoreUser {
  readonly pid: number;
  /** False if the server's configuration is unreadable or does not name its store literally. */
  readonly certain: boolean;
}

const STORE_SETTING = /\bstore(?:_?dir)?["']?\s*[:=\s]\s*(?:"([^"]*)"|'([^']*)'|([^\s,;}]+))/i;

/**
 * Finds the nats-server processes that may use a store. nats-server takes no lock and closes idle
 * files, so this reads each server's arguments and configuration through /proc.
 */
export async function findStoreUsers(store: string): Promise<StoreUser[]> {
  const wanted = await fileId(store);
  const users: StoreUser[] = [];
  for (const entry of await listDirectory("/proc")) {
    if (!/^\d+$/.test(entry)) continue;
    const proc = join("/proc", entry);
    const args = await serverArguments(proc);
    if (args === undefined) continue;
    const used = await storeOf(proc, args).catch(() => undefined);
    // A server that has exited in the meantime has no readable configuration either.
    const unknown = used === undefined && (await serverArguments(proc)) !== undefined;
    if (used === wanted || unknown) users.push({ pid: Number(entry), certain: !unknown });
  }
  return users;
}

/** The arguments of a process if it is a nats-server. */
async function serverArguments(proc: string): Promise<string[] | undefined> {
  const commandLine = await readFile(join(proc, "cmdline"), "utf8").catch(() => "");
  const [program = "", ...args] = commandLine.split("\0");
  return basename(program).startsWith("nats-server") ? args : undefined;
}

/** Identifies a server's store directory. Paths are resolved in the server's mount namespace. */
async function storeOf(proc: string, args: readonly string[]): Promise<string | undefined> {
  const locate = async (path: string) =>
    join(proc, "root", isAbsolute(path) ? "" : await readlink(join(proc, "cwd")), path);
  let directory = flagValue(args, ["sd", "store_dir"]);
  const configuration = flagValue(args, ["c", "config"]);
  if (directory === undefined && configuration !== undefined) {
    const text = await readFile(await locate(configuration), "utf8");
    const match = STORE_SETTING.exec(text.replace(/^\s*(#|\/\/).*$/gm, ""));
    directory = match?.[1] ?? match?.[2] ?? match?.[3];
  }
  if (directory === undefined || directory.startsWith("$")) return undefined;
  const path = await locate(directory);
  return fileId(basename(path) === "jetstream" ? dirname(path) : path);
}

/** Reads a Go-style flag: `-name value`, `--name value` or `--name=value`. */
function flagValue(args: readonly string[], flags: readonly string[]): string | undefined {
  for (const [index, arg] of args.entries()) {
    const [, name = "", value] = /^--?([^=]+)(?:=(.*))?$/.exec(arg) ?? [];
    if (flags.includes(name)) return value ?? args[index + 1];
  }
  return undefined;
}

/** Device and inode, which stay the same through symbolic links and bind mounts. */
async function fileId(path: string): Promise<string> {
  const { dev, ino } = await stat(path, { bigint: true });
  return `${dev}:${ino}`;
}
