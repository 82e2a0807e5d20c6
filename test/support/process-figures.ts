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

/** Returns the CPU milliseconds of this process's children that have ended, to the nearest 10. */
export function endedChildrenCpuMs(): number {
  const fields = readFileSync("/proc/self/stat", "utf8")
    .replace(/^.*\) /s, "")
    .split(" ");
  // `cutime` and `cstime` in proc_pid_stat(5), in hundredths of a second.
  return (Number(fields[13]) + Number(fields[14])) * 10;
}

/** A field of `/proc/<pid>/status` that is given in KiB, for example `VmRSS`. */
export function statusKiB(pid: number, field: string): number {
  const text = readFileSync(`/proc/${pid}/status`, "utf8");
  return Number(new RegExp(`^${field}:\\s+(\\d+)`, "m").exec(text)?.[1] ?? Number.NaN);
}

/** Returns the resident and proportional sizes of a process and its children together, in MiB. */
export function familyMemory(pid: number): Record<"processes" | "rss" | "pss", number> {
  const children = readdirSync(`/proc/${pid}/task`).flatMap(
    (thread) => readFileSync(`/proc/${pid}/task/${thread}/children`, "utf8").match(/\d+/g) ?? [],
  );
  const texts = [pid, ...children].map((each) =>
    readFileSync(`/proc/${each}/smaps_rollup`, "utf8"),
  );
  const sum = (name: string): number => {
    const sizes = texts.map((text) => Number(new RegExp(`^${name}: +(\\d+)`, "m").exec(text)?.[1]));
    return Math.round(sizes.reduce((all, each) => all + each) / 1024);
  };
  return { processes: texts.length, rss: sum("Rss"), pss: sum("Pss") };
}
