import { create, toBinary } from "@bufbuild/protobuf";
import {
  type BodyAssignment,
  fromHex,
  type Inputs,
  RefusedWorkloadSchema,
  RenderBatchSchema,
} from "@ringwall/wire";
import { PART_BYTES } from "../objects.ts";

/** What one batch says, before it is split. */
export interface BatchContent {
  readonly inputs: Inputs;
  /** True if a workload that it does not name is gone. */
  readonly full: boolean;
  /** Workloads by the hex digest of their body. */
  readonly set: ReadonlyMap<string, readonly string[]>;
  readonly removed: readonly string[];
  /** Reason by workload. */
  readonly refused: ReadonlyMap<string, string>;
}

/** Bytes of a part that are not items: inputs, flags, numbers. */
const HEAD_BYTES = 256;
/** Bytes of an assignment beside its workloads: digest and framing. */
const ASSIGNMENT_BYTES = 48;
/** Framing of one text. */
const TEXT_BYTES = 6;
/** Longest reason that is written; a longer one is cut. */
const REASON_CHARS = 1_024;

/** Encodes a batch as one or more messages of at most 512 KiB; an empty one is one message. */
export function encodeBatch(batch: BatchContent): Uint8Array[] {
  const { inputs, full, set, removed, refused } = batch;
  let part = create(RenderBatchSchema, { inputs, full });
  const parts = [part];
  let bytes = HEAD_BYTES;
  /** Makes room for an entry; true if that took another part. */
  const reserve = (wanted: number): boolean => {
    const isFull = bytes + wanted > PART_BYTES;
    if (isFull) {
      part = create(RenderBatchSchema, { inputs, full, index: parts.length });
      parts.push(part);
      bytes = HEAD_BYTES;
    }
    bytes += wanted;
    return isFull;
  };
  for (const hex of [...set.keys()].sort()) {
    const digest = fromHex(hex);
    let assignment: BodyAssignment | undefined;
    for (const workload of set.get(hex)?.toSorted() ?? []) {
      const head = assignment === undefined ? ASSIGNMENT_BYTES : 0;
      const began = reserve(workload.length + TEXT_BYTES + head);
      if (assignment === undefined || began) {
        assignment = { $typeName: "ringwall.v1.BodyAssignment", digest, workloads: [] };
        part.set.push(assignment);
        bytes += began && head === 0 ? ASSIGNMENT_BYTES : 0;
      }
      assignment.workloads.push(workload);
    }
  }
  for (const workload of [...removed].sort()) {
    reserve(workload.length + TEXT_BYTES);
    part.removed.push(workload);
  }
  for (const workload of [...refused.keys()].sort()) {
    const text = refused.get(workload)?.slice(0, REASON_CHARS) ?? "";
    reserve(workload.length + text.length * 3 + 2 * TEXT_BYTES);
    part.refused.push(create(RefusedWorkloadSchema, { workload, reason: text }));
  }
  return parts.map((each) => {
    each.count = parts.length;
    return toBinary(RenderBatchSchema, each);
  });
}
