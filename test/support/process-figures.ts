import { readdirSync, readFileSync } from "node:fs";

/** Returns the CPU milliseconds of all threads of a process, at nanosecond resolution. */
export function cpuMs(pid: number): number {
  let nanoseconds = 0;
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    try {
      const [onCpu = "0"] = readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8").split(
        " ",
      );
      nanoseconds += Number(onCpu);
    } catch {
      // The thread has just exited, so its time cannot be read.
    }
  }
  return nanoseconds / 1e6;
}

/** A field of `/proc/<pid>/status` that is given in KiB, for example `VmRSS`. */
export function statusKiB(pid: number, field: string): number {
  const text = readFileSync(`/proc/${pid}/status`, "utf8");
  return Number(new RegExp(`^${field}:\\s+(\\d+)`, "m").exec(text)?.[1] ?? Number.NaN);
}
