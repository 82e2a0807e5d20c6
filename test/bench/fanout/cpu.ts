import { readdirSync, readFileSync } from "node:fs";

/** CPU milliseconds by process. */
export type CpuUse = Readonly<Record<string, number>>;

/**
 * CPU milliseconds that processes have used so far, by name; 0 where there is no /proc. "nft" is what
 * the agents have started. It is read without threads and their buffers: collecting those would take a core
 * from what is timed next.
 */
export function cpuMs(pids: ReadonlyMap<string, number | undefined>): ReadonlyMap<string, number> {
  const used = new Map<string, number>();
  for (const [name, pid] of pids) used.set(name, cpuOf(`${pid}`));
  const agents = pids.get("agents");
  for (const child of text(`/proc/${agents}/task/${agents}/children`).split(" ")) {
    if (child !== "") used.set("nft", (used.get("nft") ?? 0) + cpuOf(child));
  }
  return used;
}

/** The scheduler counts nanoseconds for each thread; `stat` has only hundredths of a second. */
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

/** The mean of several uses. */
export function meanOf(used: readonly CpuUse[]): CpuUse {
  const names = Object.keys(used[0] ?? {});
  const sum = (name: string) => used.reduce((total, use) => total + (use[name] ?? 0), 0);
  return Object.fromEntries(names.map((name) => [name, Math.round(sum(name) / used.length)]));
}

/** What was used between two looks. */
export function cpuBetween(
  before: ReadonlyMap<string, number>,
  after: ReadonlyMap<string, number>,
): CpuUse {
  return Object.fromEntries([...after].map(([name, ms]) => [name, ms - (before.get(name) ?? 0)]));
}
