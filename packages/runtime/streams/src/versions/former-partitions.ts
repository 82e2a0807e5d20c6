import type { StoredRecord, StreamState, Task } from "@ringwall/actor";
import type { Inputs, VersionRecord } from "@ringwall/wire";
import { isLaterCommit } from "../inputs.ts";
import type { Checkpoints } from "./checkpoints.ts";
import { HeadTable } from "./head-table.ts";
import { restoreLog } from "./restore-log.ts";
import { VersionLog } from "./version-log.ts";
import type { HeadEntry } from "./version-records.ts";

/** How many tombstones each partition keeps. Releases before 0.4.0 stored every one. */
const TOMBSTONES = 1000;

/**
 * The 64 logs that VERSIONS had before 0.9.0, one for each partition. Every reader merges their heads
 * until a version-keeper has stored them as the first epoch of the one log. That write changes none of
 * their records, so it can be repeated. See ADR 56.
 */
export class FormerPartitions {
  readonly #logs = new Map<string, VersionLog>();
  #timeUnixMs = 0;

  /** Each partition's state, by its number. */
  get logs(): ReadonlyMap<string, VersionLog> {
    return this.#logs;
  }

  /** The time of the newest record or checkpoint. */
  get timeUnixMs(): number {
    return this.#timeUnixMs;
  }

  *restore(checkpoints: Checkpoints, stream: StreamState): Task<void> {
    for (const partition of checkpoints.partitions) {
      const snapshot = checkpoints.snapshot(partition);
      if (snapshot === undefined) continue;
      this.#timeUnixMs = Math.max(this.#timeUnixMs, snapshot.timeUnixMs);
      yield* restoreLog(this.#logOf(partition), snapshot, stream);
    }
  }

  fold(content: VersionRecord["record"], record: StoredRecord): void {
    this.#timeUnixMs = Math.max(this.#timeUnixMs, record.timeUnixMs);
    this.#logOf(record.subject.slice(record.subject.lastIndexOf(".") + 1)).fold(content, record);
  }

  /** The inputs of the partition that was rendered last. */
  get inputs(): Inputs | undefined {
    const revisionOf = (inputs: Inputs) => inputs.registryRevision;
    return [...this.#logs.values()]
      .flatMap(({ inputs }) => inputs ?? [])
      .sort((a, b) => Number(revisionOf(a) - revisionOf(b)))
      .reduce<Inputs | undefined>((a, b) => (isLaterCommit(a, b) ? a : b), undefined);
  }

  /**
   * Returns the heads of all partitions, with the tombstones in the order of their removal. The live
   * ones wait for the next render, because their partition may have been behind `inputs`.
   */
  heads(): HeadEntry[] {
    return [...this.#logs.values()]
      .flatMap((log) => log.headsToStore())
      .map(([workload, head]): HeadEntry => {
        const isPlain = head.digest !== "" && head.refusal === undefined;
        return [workload, isPlain ? { ...head, isWaiting: true } : head];
      })
      .sort(([, a], [, b]) => (a.removedUnixMs ?? 0) - (b.removedUnixMs ?? 0));
  }

  #logOf(partition: string): VersionLog {
    const log = this.#logs.get(partition) ?? new VersionLog(new HeadTable(TOMBSTONES));
    this.#logs.set(partition, log);
    return log;
  }
}
