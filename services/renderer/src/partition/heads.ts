import type { BodyChanges, Head } from "@ringwall/engine";
import { ALL_PARTITIONS, partitionOf, toPartitionMask } from "@ringwall/streams";
import type { Inputs } from "@ringwall/wire";

/** Minimum number of workloads in a class for which caching their partitions pays off. */
const MIN_CACHED_CLASS_SIZE = 8;

/** Every workload's head after the last flush, by partition, and the inputs of that flush. */
export class Heads {
  readonly #partitions = ALL_PARTITIONS.map(() => new Map<string, Head>());
  /**
   * Caches the partitions of a workload list, since each costs a SHA-256. The engine reuses the
   * same array for a class whose members have not changed.
   */
  readonly #partitionCache = new WeakMap<readonly string[], readonly number[]>();
  #inputs: Inputs | undefined;
  #changedPartitions = 0n;

  /** Inputs of the last flush; undefined before the first. */
  get inputs(): Inputs | undefined {
    return this.#inputs;
  }

  /** Bit mask of the partitions that the last flush changed, whichever instance owns them. */
  get changedPartitions(): bigint {
    return this.#changedPartitions;
  }

  of(partition: number): ReadonlyMap<string, Head> {
    return this.#partitions[partition] ?? new Map();
  }

  /** Applies the result of a flush. Returns the changed workloads and the `renewed` ones, by partition. */
  apply(
    changes: BodyChanges,
    inputs: Inputs,
    renewed: ReadonlyMap<number, readonly string[]>,
  ): readonly (readonly string[])[] {
    this.#inputs = inputs;
    const touched = ALL_PARTITIONS.map((partition) => [...(renewed.get(partition) ?? [])]);
    const touch = (id: string, partition = partitionOf(id)) => {
      touched[partition]?.push(id);
      return this.#partitions[partition];
    };
    for (const { to, workloads } of changes.steps) {
      const spread = this.#partitionCache.get(workloads) ?? workloads.map(partitionOf);
      if (workloads.length >= MIN_CACHED_CLASS_SIZE) this.#partitionCache.set(workloads, spread);
      for (const [at, id] of workloads.entries()) touch(id, spread[at])?.set(id, to);
    }
    for (const id of changes.removed) touch(id)?.delete(id);
    const changed = ALL_PARTITIONS.filter((partition) => touched[partition]?.length !== 0);
    this.#changedPartitions = toPartitionMask(changed);
    return touched;
  }
}
