import { existsSync, mkdtempSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const ROOT = "/sys/fs/cgroup";
/** The period that Kubernetes uses for a container's CPU limit. */
const PERIOD_US = 100_000;
/** The kernel refuses a quota below one millisecond. */
const MIN_CORES = 1000 / PERIOD_US;

/** Limits each added process to a share of a core, in a cgroup (v1 or v2) of its own. Needs root. */
export class CpuLimit implements Disposable {
  readonly #quotaUs: number;
  readonly #isV2 = existsSync(join(ROOT, "cgroup.controllers"));
  readonly #parent = this.#isV2 ? ROOT : join(ROOT, "cpu");
  readonly #groups: string[] = [];

  constructor(cores: number) {
    if (!(cores >= MIN_CORES && Number.isFinite(cores))) {
      throw new Error(`a CPU limit must be a number of cores from ${MIN_CORES}, not ${cores}`);
    }
    this.#quotaUs = Math.round(cores * PERIOD_US);
  }

  add(pid: number): void {
    try {
      const group = mkdtempSync(join(this.#parent, "ringwall-"));
      this.#groups.push(group);
      if (this.#isV2) writeFileSync(join(group, "cpu.max"), `${this.#quotaUs} ${PERIOD_US}`);
      else writeFileSync(join(group, "cpu.cfs_quota_us"), String(this.#quotaUs));
      writeFileSync(join(group, "cgroup.procs"), String(pid));
    } catch (cause) {
      const needs = `root, and the cpu controller enabled in ${this.#parent}`;
      throw new Error(`cannot limit the CPU of process ${pid}: that needs ${needs}`, { cause });
    }
  }

  /** Moves the processes that still run back to this process's cgroup, and removes theirs. */
  [Symbol.dispose](): void {
    const line = this.#isV2 ? /^0::(.*)$/m : /^\d+:(?:\w+,)*cpu(?:,\w+)*:(.*)$/m;
    const own = join(this.#parent, line.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1] ?? "");
    for (const group of this.#groups.splice(0)) {
      for (const pid of readFileSync(join(group, "cgroup.procs"), "utf8").match(/\d+/g) ?? []) {
        writeFileSync(join(own, "cgroup.procs"), pid);
      }
      rmdirSync(group);
    }
  }
}
