import { ALL_PARTITIONS, partitionOf } from "@ringwall/logs";
import type { BodyChanges, Head } from "@ringwall/render";
import type { Inputs } from "@ringwall/wire";

/** Workloads of a class from which on it pays to remember their partitions. */
const MANY = 8;

/** What the last flush left of every workload, by partition, and what it was computed from. */
export class Heads {
  readonly #partitions = ALL_PARTITIONS.map(() => new Map<string, Head>());
  /** Partitions of a class's workloads, each a SHA-256: the engine names them by the same list again. */
  readonly #spread = new WeakMap<readonly string[], readonly number[]>();
  #inputs: Inputs | undefined;

  /** Inputs of the last flush; undefined before the first. */
  get inputs(): Inputs | undefined {
    return this.#inputs;
  }

  of(partition: number): ReadonlyMap<string, Head> {
    return this.#partitions[partition] ?? new Map();
  }

  /** Takes a flush and returns the workloads that changed, by partition. */
  apply(changes: BodyChanges, inputs: Inputs): readonly (readonly string[])[] {
    this.#inputs = inputs;
    const touched = this.#partitions.map((): string[] => []);
    const touch = (id: string, partition = partitionOf(id)) => {
      touched[partition]?.push(id);
      return this.#partitions[partition];
    };
    for (const { to, workloads } of changes.steps) {
      const spread = this.#spread.get(workloads) ?? workloads.map(partitionOf);
      if (workloads.length >= MANY) this.#spread.set(workloads, spread);
      for (const [at, id] of workloads.entries()) touch(id, spread[at])?.set(id, to);
    }
    for (const id of changes.removed) touch(id)?.delete(id);
    return touched;
  }
}
