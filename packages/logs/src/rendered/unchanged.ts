import { create, toBinary } from "@bufbuild/protobuf";
import type { StoredRecord } from "@ringwall/actor";
import {
  type Inputs,
  RenderBatchSchema,
  type UnchangedPartitions,
  UnchangedPartitionsSchema,
} from "@ringwall/wire";
import { isBelow, sameInputs } from "../inputs.ts";
import { readBatch } from "../records.ts";

/** In a partition, a render of `inputs` gives what a render of `batch` gave. */
interface Unchanged {
  readonly batch: Inputs;
  readonly inputs: Inputs;
}

/**
 * Which partitions the latest commits did not change. A commit writes batches only where it changes
 * something; this one record says for all others that what they were rendered from before still holds.
 * It compares two renders, so it is as true for whoever has read another life of RENDERED.
 */
export class UnchangedLog {
  #partitions: ReadonlyMap<number, Unchanged> = new Map();
  #sequence = 0;

  /** Sequence of the last record: the fence of the next one. */
  get sequence(): number {
    return this.#sequence;
  }

  /** The later inputs that the last record names. */
  get named(): readonly Inputs[] {
    return [...new Set([...this.#partitions.values()].map(({ inputs }) => inputs))];
  }

  /** Takes a record of the subject; each says everything anew. */
  take(record: StoredRecord): void {
    const all = new Map<number, Unchanged>();
    for (const { batch, inputs, partitions } of readBatch(record)?.unchanged ?? []) {
      if (batch !== undefined && inputs !== undefined) {
        const unchanged = { batch, inputs };
        for (const partition of partitions) all.set(partition, unchanged);
      }
    }
    this.#partitions = all;
    this.#sequence = record.sequence;
  }

  /** Forgets what was read. */
  clear(): void {
    this.#partitions = new Map();
    this.#sequence = 0;
  }

  /** The newest inputs that give in a partition what `batch` gave; undefined if nobody says so. */
  upTo(partition: number, batch: Inputs | undefined): Inputs | undefined {
    const said = this.#partitions.get(partition);
    return sameInputs(said?.batch, batch) ? said?.inputs : undefined;
  }

  /** The next record: what is said already, and these partitions by what their last batch was made from. */
  record(inputs: Inputs, partitions: ReadonlyMap<number, Inputs>): Uint8Array {
    const all = new Map(this.#partitions);
    for (const [partition, batch] of partitions) {
      if (!isBelow(inputs, this.upTo(partition, batch))) all.set(partition, { batch, inputs });
    }
    const unchanged: UnchangedPartitions[] = [];
    for (const [partition, said] of all) {
      const group = unchanged.find(
        (each) => sameInputs(each.batch, said.batch) && sameInputs(each.inputs, said.inputs),
      );
      if (group === undefined) {
        unchanged.push(create(UnchangedPartitionsSchema, { ...said, partitions: [partition] }));
      } else {
        group.partitions.push(partition);
      }
    }
    return toBinary(RenderBatchSchema, create(RenderBatchSchema, { inputs, count: 1, unchanged }));
  }
}
