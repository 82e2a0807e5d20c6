import { create, toBinary } from "@bufbuild/protobuf";
import {
  type BodyAssignment,
  fromHex,
  type Inputs,
  RefusedWorkloadSchema,
  RenderBatchSchema,
} from "@ringwall/wire";
import { PART_BYTES } from "../objects.ts";

/** The content of a RenderBatch before it is split into parts. */
export interface BatchContent {
  readonly inputs: Inputs;
  /** True if the batch lists every workload, so any that it omits is removed. */
  readonly full: boolean;
  /** Workloads by the hex digest of their body. */
  readonly set: ReadonlyMap<string, readonly string[]>;
  readonly removed: readonly string[];
  /** Maps each refused workload to the reason. */
  readonly refused: ReadonlyMap<string, string>;
  /** `RenderBatch.renewed`. Default: none. */
  readonly renewed?: readonly string[];
  /** `RenderBatch.waiting`. Default: none. */
  readonly waiting?: readonly string[];
  /** `RenderBatch.urgent`. Default: none. */
  readonly urgent?: readonly string[];
}

/** Bytes reserved in each part for inputs, flags and part numbers. */
const HEADER_BYTES = 256;
/** Overhead of a BodyAssignment: digest and framing. */
const ASSIGNMENT_BYTES = 48;
/** Framing overhead of one string. */
const STRING_OVERHEAD_BYTES = 6;
/** Longer refusal reasons are truncated to this length. */
const REASON_CHARS = 1_024;

/** Encodes a batch as one or more messages of at most 512 KiB; an empty one is one message. */
export function encodeBatch(batch: BatchContent): Uint8Array[] {
  const { inputs, full, set, refused } = batch;
  let part = create(RenderBatchSchema, { inputs, full });
  const parts = [part];
  let bytes = HEADER_BYTES;
  /** Reserves space for an entry. Returns true if that started a new part. */
  const reserve = (wanted: number): boolean => {
    const isFull = bytes + wanted > PART_BYTES;
    if (isFull) {
      part = create(RenderBatchSchema, { inputs, full, index: parts.length });
      parts.push(part);
      bytes = HEADER_BYTES;
    }
    bytes += wanted;
    return isFull;
  };
  for (const workload of batch.urgent ?? []) {
    reserve(workload.length + STRING_OVERHEAD_BYTES);
    part.urgent.push(workload);
  }
  for (const hex of [...set.keys()].sort()) {
    const digest = fromHex(hex);
    let assignment: BodyAssignment | undefined;
    for (const workload of set.get(hex)?.toSorted() ?? []) {
      const head = assignment === undefined ? ASSIGNMENT_BYTES : 0;
      const began = reserve(workload.length + STRING_OVERHEAD_BYTES + head);
      if (assignment === undefined || began) {
        assignment = { $typeName: "ringwall.v1.BodyAssignment", digest, workloads: [] };
        part.set.push(assignment);
        bytes += began && head === 0 ? ASSIGNMENT_BYTES : 0;
      }
      assignment.workloads.push(workload);
    }
  }
  for (const field of ["removed", "renewed", "waiting"] as const) {
    for (const workload of batch[field]?.toSorted() ?? []) {
      reserve(workload.length + STRING_OVERHEAD_BYTES);
      part[field].push(workload);
    }
  }
  for (const workload of [...refused.keys()].sort()) {
    const text = refused.get(workload)?.slice(0, REASON_CHARS) ?? "";
    reserve(workload.length + text.length * 3 + 2 * STRING_OVERHEAD_BYTES);
    part.refused.push(create(RefusedWorkloadSchema, { workload, reason: text }));
  }
  return parts.map((each) => {
    each.count = parts.length;
    return toBinary(RenderBatchSchema, each);
  });
}
