import { createHash } from "node:crypto";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { type Task, yieldToMailbox } from "@ringwall/actor";
import { readMessage, type VersionCheckpoint, VersionCheckpointSchema } from "@ringwall/wire";
import { copyInputs } from "../detached-copy.ts";
import { FLOOR_ID } from "./head-table.ts";
import { decodeHead, type HeadState, splitHeads } from "./version-records.ts";

/** The fields of a partition checkpoint other than its heads. */
type CheckpointFrame = Partial<
  Omit<VersionCheckpoint, "$typeName" | "$unknown" | "heads" | "count" | "totalDigest">
>;

/** One message of a checkpoint. Its heads stay encoded, because decoded ones take far more memory. */
export interface CheckpointPart extends Omit<VersionCheckpoint, "heads"> {
  /** The message without `totalDigest`, as that digest covers it. */
  readonly bytes: Uint8Array;
  readonly tombstones: number;
}

/**
 * Encodes a checkpoint as one or more messages. The last one has `totalDigest`: the SHA-256 over
 * the bytes of all parts, with that field unset.
 */
export function* encodeCheckpointParts(
  frame: CheckpointFrame,
  heads: readonly (readonly [string, HeadState])[],
): Task<Uint8Array<ArrayBuffer>[]> {
  const lists = splitHeads(heads);
  const hash = createHash("sha256");
  const parts: Uint8Array<ArrayBuffer>[] = [];
  for (const [index, list] of lists.entries()) {
    yield* yieldToMailbox();
    const part = create(VersionCheckpointSchema, { ...frame, heads: list, count: lists.length });
    hash.update(toBinary(VersionCheckpointSchema, part));
    if (index === lists.length - 1) part.totalDigest = new Uint8Array(hash.digest());
    parts.push(toBinary(VersionCheckpointSchema, part));
  }
  return parts;
}

/** Returns undefined if the message is unreadable. */
export function readCheckpointPart(payload: Uint8Array): CheckpointPart | undefined {
  const message = readMessage(VersionCheckpointSchema, payload);
  if (message === undefined) return undefined;
  const { heads, ...frame } = message;
  const bytes =
    frame.totalDigest.length === 0
      ? payload
      : toBinary(VersionCheckpointSchema, { ...message, totalDigest: new Uint8Array(0) });
  const removed = heads.filter(
    ({ workload, digest }) => digest.length === 0 && workload !== FLOOR_ID,
  );
  return { ...frame, inputs: copyInputs(frame.inputs), bytes, tombstones: removed.length };
}

/** Decodes the heads of a checkpoint, one part at a time. Equal digests share one string. */
export function* decodeHeads(
  parts: readonly Uint8Array[],
): Generator<readonly [string, HeadState]> {
  const digests = new Map<string, string>();
  for (const bytes of parts) {
    for (const stored of fromBinary(VersionCheckpointSchema, bytes).heads) {
      const head = decodeHead(stored);
      const digest = digests.get(head.digest) ?? head.digest;
      digests.set(digest, digest);
      yield [stored.workload, { ...head, digest }];
    }
  }
}

/** True if the ordered parts form a complete checkpoint with a valid digest. */
export function isCompleteCheckpoint(parts: readonly CheckpointPart[]): boolean {
  const last = parts.at(-1);
  if (last === undefined || parts.length !== last.count) return false;
  const hash = createHash("sha256");
  for (const { bytes } of parts) hash.update(bytes);
  return Buffer.compare(hash.digest(), last.totalDigest) === 0;
}

/** True if both parts belong to the same checkpoint. */
export function isSameCheckpoint(a: CheckpointPart, b: CheckpointPart): boolean {
  return a.epoch === b.epoch && a.coveredSequence === b.coveredSequence && a.count === b.count;
}
