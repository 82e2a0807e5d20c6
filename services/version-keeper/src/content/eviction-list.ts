import type { StoredRecord } from "@ringwall/actor";
import { HEADER, PART_BYTES, partCount } from "@ringwall/streams";

/** What the server stores for each message besides its subject and payload: framing and headers. */
const OVERHEAD_BYTES = 76;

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
  readonly #wantedBytes: number;
  readonly #capacity: number;
  readonly #candidates: Candidate[] = [];

  constructor(wantedBytes: number, capacity: number) {
    this.#wantedBytes = wantedBytes;
    this.#capacity = capacity;
  }

  add(record: StoredRecord, ageMs: number): void {
    const { subject, sequence } = record;
    const bytes = storedBytes(record);
    // The parts of an object rank together, because each is useless without the others.
    const objectBytes = partCount(record) > 1 ? partCount(record) * PART_BYTES : bytes;
    const score = objectBytes * Math.max(1, ageMs);
    const count = this.#candidates.push({ subject, sequence, bytes, score });
    if (count >= 2 * this.#capacity) this.select();
  }

  /** Returns the best candidates that free the wanted bytes, but at most `capacity` of them. */
  select(): { readonly parts: readonly StoredPart[]; readonly bytes: number } {
    const parts = this.#candidates.sort((a, b) => b.score - a.score);
    let bytes = 0;
    let count = 0;
    for (const part of parts) {
      if (bytes >= this.#wantedBytes || count === this.#capacity) break;
      bytes += part.bytes;
      count += 1;
    }
    parts.length = count;
    return { parts, bytes };
  }
}
