import { createHash } from "node:crypto";
import { readLast, type Task } from "@ringwall/actor";
import {
  append,
  type BlobReadResult,
  GenerationalCache,
  HEADER,
  type Names,
  partCount,
  readBlob,
  splitObject,
} from "@ringwall/streams";

/** Size of the blob cache. */
const CACHE_BYTES = 64 * 1024 * 1024;

/** Reads and writes the files of the live tree in BLOBS. A blob's name is its hex SHA-256. */
export class BlobStore {
  readonly #names: Names;
  readonly #cache = new GenerationalCache<Uint8Array>(CACHE_BYTES, ({ length }) => length);

  constructor(names: Names) {
    this.#names = names;
  }

  /** Reads a whole blob and verifies its digest. Throws EffectFailed if NATS does not respond. */
  *read(sha256: string): Task<BlobReadResult> {
    const cached = this.#cache.get(sha256);
    if (cached !== undefined) return { ok: true, bytes: cached };
    const reading = yield* readBlob(this.#names, sha256);
    if (reading.ok) this.#cache.set(sha256, reading.bytes);
    return reading;
  }

  /**
   * Stores one part, unless identical bytes are already stored. For a single-part blob, the caller
   * must have verified the digest. With `isUrgent`, it may use the room that a full store keeps.
   */
  *writePart(
    sha256: string,
    index: number,
    count: number,
    data: Uint8Array,
    isUrgent = false,
  ): Task<void> {
    const subject = this.#names.blob(sha256, index);
    const stored = yield* readLast("BLOBS", subject);
    if (stored !== undefined && partCount(stored) === count) {
      if (Buffer.compare(stored.payload, data) === 0) return;
    }
    const headers = { [HEADER.count]: String(count) };
    yield* append({ stream: "BLOBS", subject, payload: data, headers, isUrgent });
    if (count === 1) this.#cache.set(sha256, data);
  }

  /** Stores a whole blob and returns its name. The keeper's own commits are urgent. */
  *write(bytes: Uint8Array, isUrgent = true): Task<string> {
    const sha256 = createHash("sha256").update(bytes).digest("hex");
    const parts = splitObject(bytes);
    for (const [index, data] of parts.entries()) {
      yield* this.writePart(sha256, index, parts.length, data, isUrgent);
    }
    return sha256;
  }
}
