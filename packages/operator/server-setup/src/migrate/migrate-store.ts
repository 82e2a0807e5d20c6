import { chown, mkdir, open, rename, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { OperatorError } from "@ringwall/basics";
import { acquireLock, LockHeldError } from "@ringwall/files";
import {
  accountDirectory,
  GLOBAL_ACCOUNT,
  hasCommits,
  isClusterStore,
  isEncrypted,
  listDirectory,
  listStreams,
} from "./store-layout.ts";
import { findStoreUsers } from "./store-users.ts";

/** Which store to migrate, and how. */
export interface MigrateStoreOptions {
  /** The server's `store_dir`. */
  readonly store: string;
  readonly prefix: string;
  /** Public key of the account that receives the streams. */
  readonly account: string;
  readonly dryRun: boolean;
  /** Ignores running servers whose store can't be determined. */
  readonly assumeStopped: boolean;
}

/** What a migration did, or would do in a dry run. */
export interface StoreMigration {
  /** The migrated streams; empty if the store has no streams in format 1. */
  readonly streams: readonly string[];
  /** Where the account's previous streams, which held no commit, are kept. */
  readonly setAside: string | null;
}

/** Both formats hold a configuration, and only the operator can decide which one to keep. */
export class StoreConflict extends OperatorError {}

/** Names the streams of a control plane that are still in format 1. */
export async function listUnmigratedStreams(store: string, prefix: string): Promise<string[]> {
  const { source, staging } = formatOneDirectories(store, prefix);
  return [...(await listStreams(source, prefix)), ...(await listStreams(staging, prefix))].sort();
}

/**
 * Moves a control plane's streams from the global account to its own account. Nothing is copied,
 * rewritten or deleted. The streams are collected in a staging directory that one rename then
 * publishes, so a server sees all of them or none, and an interrupted run can be repeated.
 */
export async function migrateStore(options: MigrateStoreOptions): Promise<StoreMigration> {
  const plan = await planMigration(options);
  if (options.dryRun || plan.streams.length === 0) return plan;
  const unlock = await acquireLock(join(options.store, "migrate.lock")).catch((error: unknown) => {
    if (!(error instanceof LockHeldError)) throw error;
    throw new OperatorError("refused", `another migration is running: ${error.message}`);
  });
  try {
    // Another migration may have finished before this one got the lock.
    const locked = await planMigration(options);
    if (locked.streams.length > 0) await moveStreams(options, locked);
    return locked;
  } finally {
    await unlock();
  }
}

function formatOneDirectories(store: string, prefix: string) {
  const global = accountDirectory(store, GLOBAL_ACCOUNT);
  return { source: join(global, "streams"), staging: join(global, `migrating-${prefix}`) };
}

async function planMigration(options: MigrateStoreOptions): Promise<StoreMigration> {
  const { store, prefix, account } = options;
  const streams = await listUnmigratedStreams(store, prefix);
  if (streams.length === 0) return { streams, setAside: null };
  await checkMovable(store, prefix, streams);
  await checkStopped(options);
  const home = accountDirectory(store, account);
  const target = join(home, "streams");
  if (await hasCommits(target, prefix)) {
    throw new StoreConflict("refused", "the store has a configuration in both formats", {
      lines: [`format 1: ${formatOneDirectories(store, prefix).source}`, `format 2: ${target}`],
      hint: "move the directory that you don't want out of the store",
    });
  }
  if ((await listDirectory(target)).length === 0) return { streams, setAside: null };
  const taken = await listDirectory(home);
  let number = 1;
  while (taken.includes(`before-migration-${number}`)) number += 1;
  return { streams, setAside: join(home, `before-migration-${number}`) };
}

async function checkMovable(store: string, prefix: string, streams: readonly string[]) {
  // A clustered server deletes streams that its Raft log does not assign to their account.
  if (await isClusterStore(store)) {
    throw new OperatorError("refused", "the store belongs to a NATS cluster and can't be moved", {
      hint: "copy its streams to a new cluster with `ringwall migrate --from`",
    });
  }
  const { source, staging } = formatOneDirectories(store, prefix);
  if (new Set(streams).size < streams.length) {
    throw new OperatorError(
      "refused",
      "the old release was started after an interrupted migration",
      {
        lines: [`original streams: ${staging}`, `recreated streams: ${source}`],
        hint: "move the recreated copies of the original streams out of the store",
      },
    );
  }
  for (const stream of streams) {
    if (await isEncrypted(join(source, stream))) {
      throw new OperatorError("refused", `${stream} is encrypted and can't be moved`, {
        hint: "copy the streams to a new server with `ringwall migrate --from`",
      });
    }
  }
}

async function checkStopped({ store, assumeStopped }: MigrateStoreOptions): Promise<void> {
  const users = await findStoreUsers(store);
  const user = users.find(({ certain }) => certain);
  if (user !== undefined) {
    throw new OperatorError("refused", `nats-server (process ${user.pid}) is using the store`, {
      hint: "stop the server, then run this command again",
    });
  }
  if (users.length > 0 && !assumeStopped) {
    const pids = users.map(({ pid }) => pid).join(", ");
    throw new OperatorError(
      "refused",
      `can't tell which store nats-server (process ${pids}) uses`,
      {
        hint: "stop the server, or pass --assume-stopped if it uses another store",
      },
    );
  }
}

async function moveStreams(options: MigrateStoreOptions, plan: StoreMigration): Promise<void> {
  const { store, prefix, account } = options;
  const { source, staging } = formatOneDirectories(store, prefix);
  const home = accountDirectory(store, account);
  const target = join(home, "streams");
  // The server must own the new directories, even if root runs the migration.
  const { uid, gid, mode } = await stat(dirname(source));
  for (const directory of [home, staging]) {
    await mkdir(directory, { recursive: true, mode });
    if (process.getuid?.() === 0) await chown(directory, uid, gid);
    await syncDirectory(dirname(directory));
  }
  for (const stream of await listStreams(source, prefix)) {
    await renameDurably(join(source, stream), join(staging, stream));
  }
  if (plan.setAside !== null) await renameDurably(target, plan.setAside);
  await renameDurably(staging, target);
}

/** rename(2) replaces only an empty directory, so this can't overwrite a stream. */
async function renameDurably(from: string, to: string): Promise<void> {
  await rename(from, to);
  await syncDirectory(dirname(to));
  await syncDirectory(dirname(from));
}

async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, "r");
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}
