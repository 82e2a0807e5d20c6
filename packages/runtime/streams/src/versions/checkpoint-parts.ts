import { createHash } from "node:crypto";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { BinaryReader } from "@bufbuild/protobuf/wire";
import { type Task, yieldToMailbox } from "@ringwall/actor";
import { HeadSchema, type VersionCheckpoint, VersionCheckpointSchema } from "@ringwall/wire";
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

/** Decodes a message without its heads. Returns undefined if it is unreadable. */
export function readCheckpointPart(payload: Uint8Array): CheckpointPart | undefined {
  const { heads, totalDigest } = VersionCheckpointSchema.field;
  const reader = new BinaryReader(payload);
  const frame: Uint8Array[] = [];
  let bytes = payload;
  let tombstones = 0;
  try {
    while (reader.pos < reader.len) {
      const start = reader.pos;
      const [field, type] = reader.tag();
      if (field === heads.number) {
        if (skipHead(reader) === "tombstone") tombstones += 1;
        continue;
      }
      reader.skip(type);
      frame.push(payload.subarray(start, reader.pos));
      if (field === totalDigest.number) {
        bytes = Buffer.concat([payload.subarray(0, start), payload.subarray(reader.pos)]);
      }
    }
    return {
      ...fromBinary(VersionCheckpointSchema, new Uint8Array(Buffer.concat(frame))),
      bytes,
      tombstones,
    };
  } catch {
    return undefined;
  }
}

function skipHead(reader: BinaryReader): "live" | "tombstone" {
  const length = reader.uint32();
  let hasDigest = false;
  for (const end = reader.pos + length; reader.pos < end;) {
    const [field, type] = reader.tag();
    hasDigest ||= field === HeadSchema.field.digest.number;
    reader.skip(type);
  }
  return hasDigest ? "live" : "tombstone";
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
