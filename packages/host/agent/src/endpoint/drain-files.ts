/** The files in the state directory through which `ringwall agent drain` and the agent talk. */
import { lstat, open, readdir, readFile, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { systemCode } from "@ringwall/basics";
import { isServiceKey } from "@ringwall/endpointmeta";
import {
  acquireLock,
  LockHeldError,
  removeFile,
  replaceFile,
  syncDirectory,
  type Unlock,
} from "@ringwall/files";

/**
 * Something is drained while this file exists, so a drain outlasts a reboot. If only some services are, it
 * has the id of the request that wrote it, and then their keys.
 */
const DRAINING = "draining";
/** The id of the last request. Each service has its own file, so that several commands can wait at once. */
const REQUEST = "drain.request";
/** The id of the last request that every caller has taken, and then the TCP ports that it concerns. */
const ANSWER = "drain.answer";
/** Held by the command while it changes the files. */
const LOCK = "drain.lock";
const LOCK_ATTEMPTS = 200;
const LOCK_RETRY_MS = 50;

export interface DrainState {
  /** True if the whole host is drained. */
  readonly isDraining: boolean;
  /** Otherwise, the services that are. */
  readonly services: readonly string[];
}

export interface DrainRequest {
  readonly id: number;
  /** Undefined for the whole host. */
  readonly service: string | undefined;
}

/** True for the files that the command writes. */
export function isDrainRequestFile(name: string): boolean {
  return name === DRAINING || name.startsWith(REQUEST);
}

/**
 * Asks the agent to start or stop draining a service, or the whole host. A request for the host replaces
 * the drains of all services, and one for a service changes nothing while the host is drained.
 */
export async function requestDrain(
  stateDir: string,
  isDraining: boolean,
  service?: string,
): Promise<DrainRequest> {
  const unlock = await lock(stateDir);
  try {
    const earlier = await readRequests(stateDir);
    const id = Math.max(Date.now(), ...earlier.map((each) => each.id + 1));
    const marker = join(stateDir, DRAINING);
    const before = await readDrainState(stateDir);
    if (service === undefined) {
      await (isDraining ? replaceShared(marker, "") : removeFile(marker));
    } else if (!before.isDraining) {
      const others = before.services.filter((each) => each !== service);
      const services = isDraining ? [...others, service].sort() : others;
      if (services.length === 0) await removeFile(marker);
      else await replaceShared(marker, `${[id, ...services].join("\n")}\n`);
    }
    // The agent reads these two in the opposite order, so it never answers for the former state.
    await replaceShared(pathOf(stateDir, REQUEST, service), `${id}\n`);
    await syncDirectory(stateDir);
    return { id, service };
  } finally {
    await unlock();
  }
}

export async function readDrainState(stateDir: string): Promise<DrainState> {
  const [hostRequestId = 0] = await readNumbers(join(stateDir, REQUEST));
  const marker = join(stateDir, DRAINING);
  const text = await readFile(marker, "utf8").catch(() => undefined);
  if (text === undefined) return { isDraining: await exists(marker), services: [] };
  const [id, ...services] = text.slice(0, -1).split("\n");
  const isIntact = text.endsWith("\n") && services.length > 0 && services.every(isServiceKey);
  // A later request for the whole host outranks the list of services.
  return isIntact && Number(id) > hostRequestId
    ? { isDraining: false, services }
    : { isDraining: true, services: [] };
}

/** Returns the requests that have no answer yet, oldest first. Call it before `readDrainState`. */
export async function readPendingDrains(stateDir: string): Promise<DrainRequest[]> {
  const pending: DrainRequest[] = [];
  for (const request of await readRequests(stateDir))
    if ((await readDrainAnswer(stateDir, request)) === undefined) pending.push(request);
  return pending.sort((a, b) => a.id - b.id);
}

export function answerDrain(
  stateDir: string,
  { id, service }: DrainRequest,
  ports: readonly number[],
): Promise<void> {
  const text = `${[id, ...ports].join(" ")}\n`;
  return replaceFile(pathOf(stateDir, ANSWER, service), Buffer.from(text));
}

/** Returns the TCP ports that a request concerns, or undefined while it has no answer. */
export async function readDrainAnswer(
  stateDir: string,
  { id, service }: DrainRequest,
): Promise<readonly number[] | undefined> {
  const [answered, ...ports] = await readNumbers(pathOf(stateDir, ANSWER, service));
  return answered === id ? ports : undefined;
}

async function readRequests(stateDir: string): Promise<DrainRequest[]> {
  const requests: DrainRequest[] = [];
  for (const name of await readdir(stateDir).catch(() => [])) {
    const service = name === REQUEST ? undefined : name.slice(REQUEST.length + 1).replace(".", "/");
    if (!name.startsWith(REQUEST) || (service !== undefined && !isServiceKey(service))) continue;
    const [id] = await readNumbers(join(stateDir, name));
    if (id !== undefined) requests.push({ id, service });
  }
  return requests;
}

function pathOf(stateDir: string, file: string, service: string | undefined): string {
  return join(stateDir, service === undefined ? file : `${file}.${service.replace("/", ".")}`);
}

async function lock(stateDir: string): Promise<Unlock> {
  for (let left = LOCK_ATTEMPTS; ; left -= 1) {
    try {
      return await acquireLock(join(stateDir, LOCK));
    } catch (thrown) {
      if (!(thrown instanceof LockHeldError) || left === 1) throw thrown;
      await delay(LOCK_RETRY_MS);
    }
  }
}

/** Root writes it for the agent's user, who owns the directory. So it must follow no link. */
async function replaceShared(path: string, text: string): Promise<void> {
  const temporary = `${path}~`;
  await rm(temporary, { force: true });
  const file = await open(temporary, "wx");
  try {
    await file.chmod(0o644);
    await file.writeFile(text);
    await file.sync();
  } finally {
    await file.close();
  }
  await rename(temporary, path);
}

/** Empty if the file is missing, incomplete or damaged. */
async function readNumbers(path: string): Promise<number[]> {
  const text = await readFile(path, "utf8").catch(() => "");
  return /^\d{1,15}( \d{1,5})*\n$/.test(text) ? text.split(" ").map(Number) : [];
}

async function exists(path: string): Promise<boolean> {
  try {
    await lstat(path);
    return true;
  } catch (thrown) {
    if (systemCode(thrown) === "ENOENT" || systemCode(thrown) === "ENOTDIR") return false;
    throw thrown;
  }
}
