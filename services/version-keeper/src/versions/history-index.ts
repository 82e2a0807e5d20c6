import type { VersionBatch } from "@ringwall/wire";

/** Maximum versions listed in a workload's history. */
export const HISTORY_VERSIONS = 64;

/**
 * Indexes the VERSIONS records that hold each workload's recent versions. Stores only sequences, so
 * the whole fleet's history costs a few bytes per version. Details are read from the log on demand.
 */
export class HistoryIndex {
  readonly #sequences = new Map<string, number[]>();
  /** The sequence of each workload's last removal, oldest first. It may have returned since. */
  readonly #removals = new Map<string, number>();
  readonly #isKnown: (workload: string) => boolean;

  /** `isKnown` keeps a replay of the log from indexing workloads that were forgotten since. */
  constructor(isKnown: (workload: string) => boolean) {
    this.#isKnown = isKnown;
  }

  /** Indexes the workloads that the batch at `sequence` advanced or removed. */
  addBatch({ steps, tombstones }: VersionBatch, sequence: number): void {
    for (const { advances } of steps) {
      for (const { workload } of advances)
        if (this.#isKnown(workload)) this.#add(workload, sequence);
    }
    for (const { workload } of tombstones) {
      if (!this.#isKnown(workload)) continue;
      this.#add(workload, sequence);
      this.#removals.delete(workload);
      this.#removals.set(workload, sequence);
    }
  }

  forget(workload: string): void {
    this.#sequences.delete(workload);
    this.#removals.delete(workload);
  }

  /** Forgets the workloads that have no head. */
  keepOnly(heads: ReadonlyMap<string, unknown>): void {
    for (const workload of this.#sequences.keys()) if (!heads.has(workload)) this.forget(workload);
  }

  /** Forgets the removed workloads whose records all precede the log's first sequence. */
  forgetRemovedBefore(firstSequence: number): void {
    for (const [workload, sequence] of this.#removals) {
      if (sequence >= firstSequence) return;
      this.#removals.delete(workload);
      if (this.#sequences.get(workload)?.at(-1) === sequence) this.#sequences.delete(workload);
    }
  }

  /** Sequences of a workload's records, newest first. */
  newestFirst(workload: string): readonly number[] {
    return (this.#sequences.get(workload) ?? []).toReversed();
  }

  /** Empties the index. Call when the log has been replaced. */
  clear(): void {
    this.#sequences.clear();
    this.#removals.clear();
  }

  /** Ignores a sequence that is not above the last one, so each list stays sorted. */
  #add(workload: string, sequence: number): void {
    const list = this.#sequences.get(workload);
    if (list === undefined) {
      this.#sequences.set(workload, [sequence]);
      return;
    }
    if (sequence <= (list.at(-1) ?? 0)) return;
    list.push(sequence);
    if (list.length > HISTORY_VERSIONS) list.shift();
  }
}
