import { createHash } from "node:crypto";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { BinaryReader } from "@bufbuild/protobuf/wire";
import { type Task, yieldToMailbox } from "@ringwall/actor";
import { type VersionCheckpoint, VersionCheckpointSchema } from "@ringwall/wire";
import { decodeHeads, encodeHeads, type HeadEntry, splitHeads } from "./version-records.ts";

/** The fields of a checkpoint other than its heads. */
type CheckpointFrame = Partial<
  Omit<VersionCheckpoint, "$typeName" | "$unknown" | "heads" | "count" | "totalDigest">
>;

/** One message of a checkpoint. Its heads stay encoded, because decoded ones take far more memory. */
export interface CheckpointPart extends Omit<VersionCheckpoint, "heads"> {
  /** The message without `totalDigest`, as that digest covers it. */
  readonly bytes: Uint8Array;
}

/**
 * Encodes a checkpoint as one or more messages. The last one has `totalDigest`: the SHA-256 over
 * the bytes of all parts, with that field unset.
 */
export function* encodeCheckpointParts(
  frame: CheckpointFrame,
  entries: readonly HeadEntry[],
): Task<Uint8Array<ArrayBuffer>[]> {
  const lists = splitHeads(entries);
  const hash = createHash("sha256");
  const parts: Uint8Array<ArrayBuffer>[] = [];
  for (const [index, list] of lists.entries()) {
    yield* yieldToMailbox();
    const heads = encodeHeads(list);
    const part = create(VersionCheckpointSchema, { ...frame, heads, count: lists.length });
    hash.update(toBinary(VersionCheckpointSchema, part));
    if (index === lists.length - 1) part.totalDigest = new Uint8Array(hash.digest());
    parts.push(toBinary(VersionCheckpointSchema, part));
  }
  return parts;
}

/** Decodes a message without its heads. Returns undefined if it is unreadable. */
export function readCheckpointPart(payload: Uint8Array): CheckpointPart | undefined {
  const { heads, totalDigest } = VersionCheckpointSchema.field;
  const reader = new BinaryReader(payload);
  const frame: Uint8Array[] = [];
  let bytes = payload;
  try {
    while (reader.pos < reader.len) {
      const start = reader.pos;
      const [field, type] = reader.tag();
      reader.skip(type);
      if (field === heads.number) continue;
      frame.push(payload.subarray(start, reader.pos));
      if (field === totalDigest.number) {
        bytes = Buffer.concat([payload.subarray(0, start), payload.subarray(reader.pos)]);
      }
    }
    return {
      ...fromBinary(VersionCheckpointSchema, new Uint8Array(Buffer.concat(frame))),
      bytes,
    };
  } catch {
    return undefined;
  }
}

/** Decodes the heads of a checkpoint, one part at a time. */
export function* decodeParts(parts: readonly Uint8Array[]): Generator<HeadEntry[]> {
  for (const bytes of parts) yield decodeHeads(fromBinary(VersionCheckpointSchema, bytes).heads);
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
