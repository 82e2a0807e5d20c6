import type { StoredRecord } from "@ringwall/actor";
import { HEADER, PART_BYTES, partCount } from "@ringwall/streams";

/** What the server stores for each message besides its subject and payload: framing and headers. */
const OVERHEAD_BYTES = 76;

/** A message counts as at least this large, because the server indexes each subject in memory. */
export const MIN_CHARGE_BYTES = 4096;

/** How much an eviction should delete. Either number may be negative. */
interface Excess {
  readonly bytes: number;
  readonly messages: number;
}

/** One message of CONTENT. */
export type StoredPart = Pick<StoredRecord, "subject" | "sequence">;

interface Candidate extends StoredPart {
  readonly bytes: number;
  readonly score: number;
}

/** Estimates how much of the stream's size is due to a record that was read without its payload. */
export function storedBytes({ subject, headers }: StoredRecord): number {
  return Number(headers[HEADER.payloadSize] ?? 0) + subject.length + OVERHEAD_BYTES;
}

/**
 * Chooses which messages to delete, in bounded memory. The highest product of size and age goes
 * first, so the copies of one large set do not displace the history of every other workload.
 */
export class EvictionList {
  readonly #excess: Excess;
  readonly #capacity: number;
  readonly #candidates: Candidate[] = [];

  constructor(excess: Excess, capacity: number) {
    this.#excess = excess;
    this.#capacity = capacity;
  }

  add(record: StoredRecord, ageMs: number): void {
    const { subject, sequence } = record;
    const bytes = storedBytes(record);
    // The parts of an object rank together, because each is useless without the others.
    const objectBytes = partCount(record) > 1 ? partCount(record) * PART_BYTES : bytes;
    const minBytes = this.#excess.messages > 0 ? MIN_CHARGE_BYTES : 0;
    const score = Math.max(objectBytes, minBytes) * Math.max(1, ageMs);
    const count = this.#candidates.push({ subject, sequence, bytes, score });
    if (count >= 2 * this.#capacity) this.select();
  }

  /** Returns the best candidates that remove the excess, but at most `capacity` of them. */
  select(): { readonly parts: readonly StoredPart[]; readonly bytes: number } {
    const parts = this.#candidates.sort((a, b) => b.score - a.score);
    let bytes = 0;
    let count = 0;
    for (const part of parts) {
      const isEnough = bytes >= this.#excess.bytes && count >= this.#excess.messages;
      if (isEnough || count === this.#capacity) break;
      bytes += part.bytes;
      count += 1;
    }
    parts.length = count;
    return { parts, bytes };
  }
}
