import { readLast, type StoredRecord, type Task } from "@ringwall/actor";
import { HEADER } from "./headers.ts";

/** Maximum size of one part of an object that is stored as several messages. */
export const PART_BYTES = 512 * 1024;

/** How long after storing a CONTENT object a renderer refers to it without storing it again. */
export const CONTENT_REUSE_MS = 60_000;

/** Maximum number of parts per object, which limits an object to 128 MiB. */
const MAX_PARTS = 256;

/** Splits bytes into parts of at most `PART_BYTES`. Empty input gives one empty part. */
export function splitObject(bytes: Uint8Array): Uint8Array[] {
  const parts: Uint8Array[] = [];
  for (let start = 0; start === 0 || start < bytes.length; start += PART_BYTES) {
    parts.push(bytes.subarray(start, start + PART_BYTES));
  }
  return parts;
}

/** Returns the part count from a record's header, or 0 if it is missing or out of range. */
export function partCount(record: StoredRecord): number {
  const count = Number(record.headers[HEADER.count]);
  return Number.isSafeInteger(count) && count >= 1 && count <= MAX_PARTS ? count : 0;
}

/**
 * Reads a multi-part object from the stream's leader. Returns undefined if a part is missing. Does
 * not verify the digest. Throws EffectFailed.
 */
export function* readObject(
  stream: "BLOBS" | "CONTENT" | "REGISTRY",
  subjectOf: (index: number) => string,
): Task<Uint8Array | undefined> {
  const parts: Uint8Array[] = [];
  for (let index = 0, count = 1; index < count; index += 1) {
    const record = yield* readLast(stream, subjectOf(index));
    if (record === undefined) return undefined;
    count = index === 0 ? partCount(record) : count;
    parts.push(record.payload);
  }
  const [only] = parts;
  return parts.length === 1 && only !== undefined ? only : Buffer.concat(parts);
}
