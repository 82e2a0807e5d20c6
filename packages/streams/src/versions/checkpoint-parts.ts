import { createHash } from "node:crypto";
import { clone, create, toBinary } from "@bufbuild/protobuf";
import { type Task, yieldToMailbox } from "@ringwall/actor";
import { type VersionCheckpoint, VersionCheckpointSchema } from "@ringwall/wire";
import { type HeadState, splitHeads } from "./version-records.ts";

/** The fields of a partition checkpoint other than its heads. */
type CheckpointFrame = Partial<
  Omit<VersionCheckpoint, "$typeName" | "$unknown" | "heads" | "count" | "totalDigest">
>;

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

/** True if the ordered parts form a complete checkpoint with a valid digest. */
export function isCompleteCheckpoint(parts: readonly VersionCheckpoint[]): boolean {
  const first = parts[0];
  const last = parts.at(-1);
  if (first === undefined || last === undefined || parts.length !== first.count) return false;
  const hash = createHash("sha256");
  for (const part of parts) {
    const bare = part === last ? clone(VersionCheckpointSchema, part) : part;
    if (part === last) bare.totalDigest = new Uint8Array(0);
    hash.update(toBinary(VersionCheckpointSchema, bare));
  }
  return Buffer.compare(hash.digest(), last.totalDigest) === 0;
}

/** True if both parts belong to the same checkpoint. */
export function isSameCheckpoint(a: VersionCheckpoint, b: VersionCheckpoint): boolean {
  return a.epoch === b.epoch && a.coveredSequence === b.coveredSequence && a.count === b.count;
}
