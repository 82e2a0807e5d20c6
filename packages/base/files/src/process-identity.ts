import { readFile } from "node:fs/promises";
import { systemCode } from "@ringwall/basics";

/**
 * Returns a process identity that is safe against PID reuse: the PID, start time (clock ticks since
 * boot) and boot id from /proc. Returns only the PID if /proc does not show the process.
 */
export async function processIdentity(pid: number): Promise<string> {
  const stat = await readFile(`/proc/${pid}/stat`, "utf8").catch(() => "");
  const started = statFields(stat)[19];
  if (started === undefined) return `${pid}`;
  return `${pid} ${started} ${await bootId()}`;
}

/**
 * Returns false if the process identified by `name` has exited or its PID was reused. A process
 * from this boot whose start time is hidden (another user's, under hidepid) counts as running.
 */
export async function isRunning(name: string): Promise<boolean> {
  const pid = pidOf(name);
  const [, , boot] = name.split(" ");
  const isOfAnotherBoot = boot !== undefined && boot !== (await bootId());
  if (pid === undefined || isOfAnotherBoot || !exists(pid) || (await isZombie(pid))) return false;
  const present = await processIdentity(pid);
  const isVague = [name, present].some((each) => each === `${pid}`);
  return isVague || name === present;
}

/** Extracts the PID from a `processIdentity` string. Returns undefined if it is malformed. */
export function pidOf(name: string): number | undefined {
  const pid = /^\d+(?= |$)/.exec(name)?.[0];
  return pid === undefined || Number(pid) === 0 ? undefined : Number(pid);
}

/** Returns the kernel's boot id, or an empty string if /proc does not provide it. */
export async function bootId(): Promise<string> {
  return (await readFile("/proc/sys/kernel/random/boot_id", "utf8").catch(() => "")).trim();
}

function exists(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return systemCode(error) === "EPERM";
  }
}

async function isZombie(pid: number): Promise<boolean> {
  const stat = await readFile(`/proc/${pid}/stat`, "utf8").catch(() => "");
  return statFields(stat)[0] === "Z";
}

/** Splits /proc/PID/stat after the parenthesized command name, which may contain any character. */
function statFields(stat: string): readonly string[] {
  return stat === "" ? [] : stat.slice(stat.lastIndexOf(")") + 2).split(" ");
}
