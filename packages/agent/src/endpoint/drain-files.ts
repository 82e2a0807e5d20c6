/** The files in the state directory through which `ringwall agent drain` and the agent talk. */
import { lstat, open, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { systemCode } from "@ringwall/basics";
import { removeFile, replaceFile, syncDirectory } from "@ringwall/files";

/** The host is draining while this file exists, so a drain outlasts a reboot. */
const DRAINING = "draining";
/** The id of the last request. */
const REQUEST = "drain.request";
/** The id of the last request that every caller has taken, and then the TCP ports that the host serves. */
const ANSWER = "drain.answer";

/** The files that the command writes. */
export const DRAIN_REQUEST_FILES: readonly string[] = [DRAINING, REQUEST];

export interface DrainState {
  readonly isDraining: boolean;
  /** The id of the request that has no answer yet, if there is one. */
  readonly pendingId: number | undefined;
}

/** Asks the agent to start or stop draining, and returns the request's id. */
export async function requestDrain(stateDir: string, isDraining: boolean): Promise<number> {
  const [last = 0] = await readNumbers(join(stateDir, REQUEST));
  const id = Math.max(Date.now(), last + 1);
  const marker = join(stateDir, DRAINING);
  if (!isDraining) await removeFile(marker);
  else if (!(await exists(marker))) await createShared(marker, "");
  // The agent reads these two in the opposite order, so it never answers for the former state.
  await rm(join(stateDir, REQUEST), { force: true });
  await createShared(join(stateDir, REQUEST), `${id}\n`);
  await syncDirectory(stateDir);
  return id;
}

export async function readDrainState(stateDir: string): Promise<DrainState> {
  const [id] = await readNumbers(join(stateDir, REQUEST));
  const isPending = id !== undefined && (await readDrainAnswer(stateDir, id)) === undefined;
  return {
    isDraining: await exists(join(stateDir, DRAINING)),
    pendingId: isPending ? id : undefined,
  };
}

export function answerDrain(stateDir: string, id: number, ports: readonly number[]): Promise<void> {
  return replaceFile(join(stateDir, ANSWER), Buffer.from(`${[id, ...ports].join(" ")}\n`));
}

/** Returns the TCP ports that the host serves, or undefined while request `id` has no answer. */
export async function readDrainAnswer(
  stateDir: string,
  id: number,
): Promise<readonly number[] | undefined> {
  const [answered, ...ports] = await readNumbers(join(stateDir, ANSWER));
  return answered === id ? ports : undefined;
}

/** Root creates it for the agent's user, who owns the directory. So it must follow no link. */
async function createShared(path: string, text: string): Promise<void> {
  const file = await open(path, "wx");
  try {
    await file.chmod(0o644);
    await file.writeFile(text);
  } finally {
    await file.close();
  }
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
