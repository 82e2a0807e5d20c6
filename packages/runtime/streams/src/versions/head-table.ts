import type { HeadState } from "./version-records.ts";

/** How long a removed workload's version is kept. */
export const TOMBSTONE_TTL_MS = 7 * 24 * 3_600_000;

/** Maximum number of tombstones. The oldest is forgotten first. */
export const MAX_TOMBSTONES = 64_000;

/** A head, and its place in VERSIONS. */
export interface LoggedHead extends HeadState {
  /** Sequence of the record that set it. For a head from a checkpoint, the last one that this covers. */
  readonly sequence: number;
}

/**
 * The heads of the live workloads, and a bounded number of tombstones. Each reader forgets
 * tombstones by itself. Readers need not agree, because for each of them a removed workload
 * either has a tombstone or had no version above the floor.
 */
export class HeadTable {
  readonly #heads = new Map<string, LoggedHead>();
  /** When each workload with a tombstone was removed, oldest first. */
  readonly #removedUnixMs = new Map<string, number>();
  readonly #maxTombstones: number;
  #floor = 0;

  constructor(maxTombstones: number = MAX_TOMBSTONES) {
    this.#maxTombstones = maxTombstones;
  }

  get heads(): ReadonlyMap<string, LoggedHead> {
    return this.#heads;
  }

  /** The highest version of any forgotten workload. */
  get floor(): number {
    return this.#floor;
  }

  raiseFloor(version: number): void {
    this.#floor = Math.max(this.#floor, version);
  }

  /** Sets a head. A tombstone without a time of its own dates from `nowUnixMs`. */
  set(workload: string, head: HeadState, nowUnixMs: number, sequence: number): void {
    const { version, digest, removedUnixMs = nowUnixMs } = head;
    this.#heads.set(workload, { version, digest, sequence });
    this.#removedUnixMs.delete(workload);
    if (digest === "") this.#removedUnixMs.set(workload, removedUnixMs);
  }

  /** Forgets the tombstones that are too old or too many, and returns their workloads. */
  prune(nowUnixMs: number): string[] {
    const forgotten: string[] = [];
    for (const [workload, removedUnixMs] of this.#removedUnixMs) {
      const isExpired = nowUnixMs - removedUnixMs > TOMBSTONE_TTL_MS;
      if (!isExpired && this.#removedUnixMs.size <= this.#maxTombstones) break;
      this.raiseFloor(this.#heads.get(workload)?.version ?? 0);
      this.#heads.delete(workload);
      this.#removedUnixMs.delete(workload);
      forgotten.push(workload);
    }
    return forgotten;
  }

  clear(): void {
    this.#heads.clear();
    this.#removedUnixMs.clear();
    this.#floor = 0;
  }

  /** Returns the entries from which `set` rebuilds the heads, with their times of removal. */
  toEntries(): [string, HeadState][] {
    const entries: [string, HeadState][] = [...this.#heads].filter(
      ([, { digest }]) => digest !== "",
    );
    for (const [workload, removedUnixMs] of this.#removedUnixMs) {
      const version = this.#heads.get(workload)?.version ?? 0;
      entries.push([workload, { version, digest: "", removedUnixMs }]);
    }
    return entries;
  }
}
