import { createHash } from "node:crypto";
import type { SnapshotChunk } from "@ringwall/wire";

/** The limit for a rendered policy, plus room for the routes that tenants can add to a node's. */
export const SNAPSHOT_LIMIT_BYTES = 48 * 1024 * 1024;

/** Maximum number of chunks in a snapshot. */
export const CHUNK_LIMIT = 1024;

/** The state of a snapshot after a chunk was added. */
export type ChunkResult<T> =
  | { readonly kind: "more" }
  | { readonly kind: "whole"; readonly value: T }
  | { readonly kind: "bad"; readonly detail: string };

/**
 * Reassembles and decodes a snapshot, or a push for guests, from chunks that arrive in order. A
 * chunk with index 0 starts a new one.
 */
export class ChunkAssembler<T> {
  readonly #decode: (bytes: Uint8Array) => T;
  readonly #limitBytes: number;
  #id = 0n;
  #count = 0;
  #parts: Uint8Array[] = [];
  #bytes = 0;

  constructor(decode: (bytes: Uint8Array) => T, limitBytes = SNAPSHOT_LIMIT_BYTES) {
    this.#decode = decode;
    this.#limitBytes = limitBytes;
  }

  add(chunk: SnapshotChunk): ChunkResult<T> {
    if (chunk.index === 0) {
      this.clear();
      this.#id = chunk.id;
      this.#count = chunk.count;
    }
    if (chunk.count === 0 || chunk.count > CHUNK_LIMIT) {
      return this.#reject(`snapshot has ${chunk.count} parts; expected 1 to ${CHUNK_LIMIT}`);
    }
    const expected = this.#parts.length;
    if (chunk.id !== this.#id || chunk.count !== this.#count || chunk.index !== expected) {
      return this.#reject(
        `received part ${chunk.index} of snapshot ${chunk.id}, expected part ${expected}`,
      );
    }
    this.#bytes += chunk.data.length;
    if (this.#bytes > this.#limitBytes) {
      return this.#reject(`snapshot exceeds ${this.#limitBytes} bytes`);
    }
    this.#parts.push(chunk.data);
    return this.#parts.length < this.#count ? { kind: "more" } : this.#finish(chunk.sha256);
  }

  /** Discards the chunks received so far. */
  clear(): void {
    this.#parts = [];
    this.#bytes = 0;
    this.#count = 0;
    this.#id = 0n;
  }

  #finish(sha256: Uint8Array): ChunkResult<T> {
    const whole = Buffer.concat(this.#parts);
    if (!createHash("sha256").update(whole).digest().equals(sha256)) {
      return this.#reject("reassembled snapshot does not match its SHA-256 checksum");
    }
    this.clear();
    try {
      return { kind: "whole", value: this.#decode(whole) };
    } catch (thrown) {
      return { kind: "bad", detail: `snapshot can't be read: ${String(thrown)}` };
    }
  }

  #reject(detail: string): ChunkResult<T> {
    this.clear();
    return { kind: "bad", detail };
  }
}
