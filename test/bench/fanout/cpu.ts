import { readdirSync, readFileSync } from "node:fs";

/** CPU milliseconds by process. */
export type CpuUse = Readonly<Record<string, number>>;

/** `stat` counts in hundredths of a second. */
const TICK_MS = 10;

/**
 * Returns each named process's total CPU milliseconds, or 0 without /proc. Reads synchronously,
 * because garbage-collecting the buffers of threaded reads would take a core from the next
 * measurement.
 */
export function cpuMs(pids: ReadonlyMap<string, number | undefined>): ReadonlyMap<string, number> {
  return new Map([...pids].map(([name, pid]) => [name, cpuOf(`${pid}`)]));
}

/** Returns the CPU milliseconds of a process's children, both running and ended. */
export function childrenCpuMs(pid: number | undefined): number {
  const running = text(`/proc/${pid}/task/${pid}/children`).match(/\d+/g) ?? [];
  const fields = text(`/proc/${pid}/stat`).split(") ")[1]?.split(" ") ?? [];
  // cutime and cstime in proc_pid_stat(5).
  const endedMs = (Number(fields[13] ?? 0) + Number(fields[14] ?? 0)) * TICK_MS;
  return running.reduce((sum, child) => sum + cpuOf(child), endedMs);
}

/** Reads `schedstat`, which counts nanoseconds per thread. `stat` has only 10 ms resolution. */
function cpuOf(pid: string): number {
  const tasks = unlessGone(() => readdirSync(`/proc/${pid}/task`)) ?? [];
  const lines = tasks.map((task) => text(`/proc/${pid}/task/${task}/schedstat`));
  return lines.reduce((sum, line) => sum + Number(line.split(" ")[0]) / 1e6, 0);
}

function text(path: string): string {
  return unlessGone(() => readFileSync(path, "utf8")) ?? "";
}

function unlessGone<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

/** Returns each process's mean CPU time over several samples. */
export function meanOf(used: readonly CpuUse[]): CpuUse {
  const names = Object.keys(used[0] ?? {});
  const sum = (name: string) => used.reduce((total, use) => total + (use[name] ?? 0), 0);
  return Object.fromEntries(names.map((name) => [name, Math.round(sum(name) / used.length)]));
}

/** Returns each process's CPU time between two readings. */
export function cpuBetween(
  before: ReadonlyMap<string, number>,
  after: ReadonlyMap<string, number>,
): CpuUse {
  return Object.fromEntries([...after].map(([name, ms]) => [name, ms - (before.get(name) ?? 0)]));
}
