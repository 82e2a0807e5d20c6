import { Buffer } from "node:buffer";
import type { StoredRecord } from "@ringwall/actor";
import type { WorkloadRecord } from "@ringwall/wire";

/** Maximum cached writes. This exceeds the number that can be in flight. */
const WRITES_MAX = 16_384;

/** A workload's record that is about to be stored. */
interface OwnWrite {
  readonly record: WorkloadRecord;
  readonly payload: Uint8Array;
}

/**
 * Caches this instance's writes, so that they need no decoding when they are read back. A hit only
 * requires equal bytes, which decode to the same record regardless of the writer or whether the
 * write was acknowledged.
 */
export class OwnWrites {
  readonly #bySubject = new Map<string, OwnWrite>();

  add(subject: string, write: OwnWrite): void {
    // Failed writes are never taken out, so clear the cache when full. A miss only costs time.
    if (this.#bySubject.size >= WRITES_MAX) this.#bySubject.clear();
    this.#bySubject.set(subject, write);
  }

  /**
   * Removes and returns the cached write that matches a record, or undefined if it must be decoded.
   */
  take({ subject, payload }: StoredRecord): OwnWrite | undefined {
    const write = this.#bySubject.get(subject);
    if (write === undefined) return undefined;
    this.#bySubject.delete(subject);
    return Buffer.compare(write.payload, payload) === 0 ? write : undefined;
  }
}
