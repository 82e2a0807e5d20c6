import { equals, fromBinary } from "@bufbuild/protobuf";
import type { StoredRecord } from "@ringwall/actor";
import {
  type Inputs,
  InputsSchema,
  RenderBatchSchema,
  type UnchangedPartitions,
} from "@ringwall/wire";
import type { PartitionFold } from "./version-oracle.ts";

/** Tracks the renderers' latest record of the partitions that a commit left unchanged. */
export class UnchangedChecks {
  #said: readonly UnchangedPartitions[] = [];

  /** Applies a newly stored "unchanged" record. */
  take(record: StoredRecord): void {
    this.#said = fromBinary(RenderBatchSchema, record.payload).unchanged;
  }

  /** Resets the state after RENDERED was recreated or rolled back. */
  regressed(): void {
    this.#said = [];
  }

  /** Returns the newer inputs for which renderers report the partition as unchanged, if any. */
  inputs(partition: number, { inputs, open }: PartitionFold): Inputs | undefined {
    const said = this.#said.find(({ partitions }) => partitions.includes(partition));
    const isOfThese =
      !open &&
      inputs !== undefined &&
      said?.batch !== undefined &&
      equals(InputsSchema, said.batch, inputs);
    return isOfThese ? said.inputs : undefined;
  }
}
