import { createHash, randomUUID } from "node:crypto";
import { link, readFile, rename, rm, writeFile } from "node:fs/promises";
import { RingwallError, systemCode } from "@ringwall/basics";
import { isRunning, pidOf, processIdentity } from "./process-identity.ts";

/** Attempts to acquire a lock whose holder keeps changing, before giving up. */
const ATTEMPTS = 5;

/** Recursion limit for takeovers. Each process that dies during a takeover adds one level. */
const DEPTH = 8;

/** Releases a lock. */
export type Unlock = () => Promise<void>;

/** Thrown when the lock is already held, by another process or by this one. */
export class LockHeldError extends RingwallError<"lock-held"> {
  override readonly name = "LockHeldError";
  /** PID of the process that holds the lock or is taking it over. Undefined under contention. */
  readonly holder: number | undefined;

  constructor(path: string, holder: number | undefined) {
    const who = holder === undefined ? "another process that is acquiring it" : `process ${holder}`;
    super("lock-held", `${path} is held by ${who}`);
    this.holder = holder;
  }
}

/**
 * Acquires a lock file for this process. The file records the holder's PID, start time and boot id,
 * so a stale lock is detected however its holder exited, even if the PID has been reused. Throws
 * LockTaken, or the file system's error if the file cannot be created.
 *
 * Node has no flock. A frozen holder would lose a lease and carry on, and any user can take the name of
 * an abstract socket. Without /proc, only the PID is compared. Containers with separate PID namespaces
 * cannot see each other's holders, so they need separate directories.
 */
export function acquireLock(path: string): Promise<Unlock> {
  return acquire(path, DEPTH);
}

async function acquire(path: string, depth: number): Promise<Unlock> {
  const own = await processIdentity(process.pid);
  const temporary = `${path}.${randomUUID()}`;
  const unlock = () => release(path, own);
  try {
    await writeFile(temporary, own, { mode: 0o600 });
    for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
      if (await tryLink(temporary, path)) return unlock;
      const holder = await readLockFile(path);
      if (holder !== undefined && (await isRunning(holder))) {
        throw new LockHeldError(path, pidOf(holder));
      }
      if (holder !== undefined && (await takeOver(path, holder, temporary, depth))) return unlock;
    }
    throw new LockHeldError(path, undefined);
  } finally {
    await rm(temporary, { force: true });
  }
}

/**
 * Replaces a stale lock with the file `temporary`. A second lock, named after the dead holder,
 * serializes takeovers so that none overwrites another process's fresh lock. Returns false if the
 * lock changed in the meantime.
 */
async function takeOver(
  path: string,
  holder: string,
  temporary: string,
  depth: number,
): Promise<boolean> {
  if (depth === 0) throw new LockHeldError(path, undefined);
  const unlock = await acquire(`${path}.${hashHolder(holder)}`, depth - 1);
  try {
    if ((await readLockFile(path)) !== holder) return false;
    await rename(temporary, path);
    return true;
  } finally {
    await unlock();
  }
}

function hashHolder(holder: string): string {
  return createHash("sha256").update(holder).digest("hex").slice(0, 16);
}

async function release(path: string, own: string): Promise<void> {
  if ((await readLockFile(path)) === own) await rm(path, { force: true });
}

/** Creates a hard link atomically. Returns false if `to` already exists. */
async function tryLink(from: string, to: string): Promise<boolean> {
  try {
    await link(from, to);
    return true;
  } catch (error) {
    if (systemCode(error) === "EEXIST") return false;
    throw error;
  }
}

/** Reads a lock file. Returns undefined if it does not exist. */
async function readLockFile(path: string): Promise<string | undefined> {
  try {
    return (await readFile(path, "utf8")).trim();
  } catch (error) {
    if (systemCode(error) === "ENOENT") return undefined;
    throw error;
  }
}
