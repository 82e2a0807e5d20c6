import { create, toBinary } from "@bufbuild/protobuf";
import type { StoredRecord } from "@ringwall/actor";
import {
  type Inputs,
  memoize,
  RenderBatchSchema,
  type UnchangedPartitions,
  UnchangedPartitionsSchema,
} from "@ringwall/wire";
import { isBelow, sameInputs } from "../inputs.ts";
import { readBatch } from "../records.ts";

/** States that rendering a partition from `inputs` gives the same result as from `batch`. */
interface Unchanged {
  readonly batch: Inputs;
  readonly inputs: Inputs;
  /** True for inputs that equal `batch`. A gateway asks that for every guest. */
  readonly isAbout: (batch: Inputs) => boolean;
}

/**
 * Tracks which partitions the latest commits did not change. A commit produces batches only for the
 * partitions that it changes; one record states that the last batch of every other partition is
 * still current. The record only compares two sets of inputs, so it is also valid for a reader that
 * has seen a different incarnation of RENDERED. A change of a wide set is reported in the same way.
 */
export class UnchangedLog {
  #partitions: ReadonlyMap<number, Unchanged> = new Map();
  #sequence = 0;

  /** Sequence of the last record. It is the fence for the next append. */
  get sequence(): number {
    return this.#sequence;
  }

  /** The distinct newer inputs in the last record. */
  get named(): readonly Inputs[] {
    return [...new Set([...this.#partitions.values()].map(({ inputs }) => inputs))];
  }

  /** Applies a record of the `rendered.unchanged` subject. Each record replaces the whole state. */
  apply(record: StoredRecord): void {
    const all = new Map<number, Unchanged>();
    for (const { batch, inputs, partitions } of readBatch(record)?.unchanged ?? []) {
      if (batch !== undefined && inputs !== undefined) {
        const unchanged = toUnchanged(batch, inputs);
        for (const partition of partitions) all.set(partition, unchanged);
      }
    }
    this.#partitions = all;
    this.#sequence = record.sequence;
  }

  clear(): void {
    this.#partitions = new Map();
    this.#sequence = 0;
  }

  /** Returns the newest inputs known to give the same result as `batch` in a partition, if any. */
  upTo(partition: number, batch: Inputs | undefined): Inputs | undefined {
    const said = this.#partitions.get(partition);
    return batch !== undefined && said?.isAbout(batch) ? said.inputs : undefined;
  }

  /** Returns the newest inputs that a partition is up to date with, if its last batch is from `batch`. */
  reached(partition: number, batch: Inputs | undefined): Inputs | undefined {
    const said = this.upTo(partition, batch);
    return isBelow(batch, said) ? said : batch;
  }

  /** Returns the inputs that the record has for a partition, whichever batch it compares them with. */
  lastOf(partition: number): Inputs | undefined {
    return this.#partitions.get(partition)?.inputs;
  }

  /**
   * Encodes the next record: the current state, plus `partitions` marked as unchanged up to
   * `inputs`. `partitions` maps each partition to the inputs of its last batch.
   */
  encodeRecord(inputs: Inputs, partitions: ReadonlyMap<number, Inputs>): Uint8Array {
    const all = new Map(this.#partitions);
    for (const [partition, batch] of partitions) {
      if (!isBelow(inputs, this.upTo(partition, batch)))
        all.set(partition, toUnchanged(batch, inputs));
    }
    const unchanged: UnchangedPartitions[] = [];
    for (const [partition, said] of all) {
      const group = unchanged.find(
        (each) => sameInputs(each.batch, said.batch) && sameInputs(each.inputs, said.inputs),
      );
      if (group === undefined) {
        unchanged.push(
          create(UnchangedPartitionsSchema, {
            batch: said.batch,
            inputs: said.inputs,
            partitions: [partition],
          }),
        );
      } else {
        group.partitions.push(partition);
      }
    }
    return toBinary(RenderBatchSchema, create(RenderBatchSchema, { inputs, count: 1, unchanged }));
  }
}

function toUnchanged(batch: Inputs, inputs: Inputs): Unchanged {
  return { batch, inputs, isAbout: memoize((other: Inputs) => sameInputs(batch, other)) };
}
