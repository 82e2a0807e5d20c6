import type { Headers, StoredRecord } from "@ringwall/actor";
import type { StreamSettings } from "@ringwall/streams";
import { subjectMatches } from "./subject.ts";

/** The fence of an append: the expected last sequence among the subjects that match `filter`. */
export interface Expectation {
  readonly sequence: number;
  readonly filter: string;
}

/** The result of an append. */
export type AppendAnswer =
  | { readonly kind: "stored"; readonly sequence: number; readonly ttlMs: number | undefined }
  | { readonly kind: "wrong-last-sequence"; readonly last: number }
  | { readonly kind: "full" };

/** A snapshot of a stream, for `restore`. */
export interface StreamCopy {
  readonly records: readonly StoredRecord[];
  readonly lastSequence: number;
  readonly createdUnixNs: bigint;
}

/**
 * Simulates a JetStream stream: sequence numbers, last message per subject, per-subject limits,
 * expected last subject sequences with filters, rollups, purges and TTLs.
 */
export class SimStream {
  readonly settings: StreamSettings;
  /** True while there is no room for another message. */
  isFull = false;
  /** False during an election or a partition: only stale replicas answer. */
  hasLeader = true;
  readonly #records = new Map<number, StoredRecord>();
  readonly #bySubject = new Map<string, number[]>();
  readonly #lastByFilter = new Map<string, number>();
  /** The previous message of each subject, for stale reads. */
  readonly #before = new Map<string, StoredRecord>();
  #lastSequence = 0;
  #bytes = 0;
  #createdUnixNs: bigint;

  constructor(settings: StreamSettings, createdUnixNs: bigint) {
    this.settings = settings;
    this.#createdUnixNs = createdUnixNs;
  }

  get createdUnixNs(): bigint {
    return this.#createdUnixNs;
  }

  get lastSequence(): number {
    return this.#lastSequence;
  }

  get firstSequence(): number {
    const [first] = this.#records.keys();
    return first ?? this.#lastSequence + 1;
  }

  /** Stored messages, and the bytes of their payloads. */
  get size(): { readonly messages: number; readonly bytes: number } {
    return { messages: this.#records.size, bytes: this.#bytes };
  }

  /** Stored messages in order. */
  get records(): IterableIterator<StoredRecord> {
    return this.#records.values();
  }

  /** True if the stream captures this subject. */
  takes(subject: string): boolean {
    return this.settings.subjects.some((pattern) => subjectMatches(pattern, subject));
  }

  /** Stores a message, unless the stream is full or the expected sequence does not match. */
  append(
    subject: string,
    payload: Uint8Array,
    headers: Headers,
    timeUnixMs: number,
    expect?: Expectation,
  ): AppendAnswer {
    if (this.isFull) return { kind: "full" };
    if (expect !== undefined) {
      const last = this.lastOf(expect.filter);
      if (last !== expect.sequence) return { kind: "wrong-last-sequence", last };
    }
    const former = this.last(subject);
    if (headers["Nats-Rollup"] === "sub") this.#removeSubject(subject, Number.POSITIVE_INFINITY);
    this.#lastSequence += 1;
    const sequence = this.#lastSequence;
    this.#insert({ subject, sequence, payload, headers, timeUnixMs });
    if (former !== undefined) this.#before.set(subject, former);
    const limit = this.settings.max_msgs_per_subject;
    const sequences = this.#bySubject.get(subject) ?? [];
    if (limit > 0 && sequences.length > limit) this.#remove(sequences[0] ?? 0);
    for (const [filter] of this.#lastByFilter) {
      if (subjectMatches(filter, subject)) this.#lastByFilter.set(filter, sequence);
    }
    return { kind: "stored", sequence, ttlMs: ttlMs(headers["Nats-TTL"]) };
  }

  /** Last sequence over the subjects that match a filter; 0 if there is none. */
  lastOf(filter: string): number {
    let last = this.#lastByFilter.get(filter);
    if (last === undefined) {
      last = 0;
      for (const [subject, sequences] of this.#bySubject) {
        if (subjectMatches(filter, subject)) last = Math.max(last, sequences.at(-1) ?? 0);
      }
      this.#lastByFilter.set(filter, last);
    }
    return last;
  }

  /** The last message of a subject, or of the subjects that match a filter. */
  last(subject: string): StoredRecord | undefined {
    if (/[*>]/.test(subject)) return this.#records.get(this.lastOf(subject));
    return this.#records.get(this.#bySubject.get(subject)?.at(-1) ?? 0);
  }

  /** Returns a subject's previous message, as a stale leader would. */
  staleLast(subject: string): StoredRecord | undefined {
    return this.#before.get(subject);
  }

  /** The message at a sequence. */
  at(sequence: number): StoredRecord | undefined {
    return this.#records.get(sequence);
  }

  /** The first message at or after a sequence whose subject passes the test. */
  next(from: number, takes: (subject: string) => boolean): StoredRecord | undefined {
    for (let sequence = from; sequence <= this.#lastSequence; sequence += 1) {
      const record = this.#records.get(sequence);
      if (record !== undefined && takes(record.subject)) return record;
    }
    return undefined;
  }

  /** True if a message is the last of its subject. */
  isLast(record: StoredRecord): boolean {
    return this.#bySubject.get(record.subject)?.at(-1) === record.sequence;
  }

  /** Deletes messages of subjects that match the filter, those before `below` if it is given. */
  purge(filter: string, below = Number.POSITIVE_INFINITY): void {
    for (const subject of /[*>]/.test(filter) ? [...this.#bySubject.keys()] : [filter]) {
      if (subjectMatches(filter, subject)) this.#removeSubject(subject, below);
    }
  }

  /** Deletes one message, as an expired time to live does. */
  expire(sequence: number): void {
    this.#remove(sequence);
  }

  /** Deletes the messages that have outlived their TTL or the stream's maximum age. */
  expireAt(wallMs: number): void {
    const maxAgeMs = this.settings.max_age / 1e6 || Number.POSITIVE_INFINITY;
    for (const { sequence, headers, timeUnixMs } of this.#records.values()) {
      if (wallMs - timeUnixMs >= (ttlMs(headers["Nats-TTL"]) ?? maxAgeMs)) this.#remove(sequence);
    }
  }

  /** A copy of what is stored. */
  copy(): StreamCopy {
    return {
      records: [...this.#records.values()],
      lastSequence: this.#lastSequence,
      createdUnixNs: this.#createdUnixNs,
    };
  }

  /** Restores a snapshot, including its creation time. */
  restore(copy: StreamCopy): void {
    this.#clear();
    this.#lastSequence = copy.lastSequence;
    this.#createdUnixNs = copy.createdUnixNs;
    for (const record of copy.records) this.#insert(record);
  }

  /** Empties the stream. A new creation time simulates recreation; the old one, total data loss. */
  wipe(createdUnixNs: bigint): void {
    this.#clear();
    this.#lastSequence = 0;
    this.#createdUnixNs = createdUnixNs;
  }

  #insert(record: StoredRecord): void {
    this.#records.set(record.sequence, record);
    this.#bytes += record.payload.length;
    const sequences = this.#bySubject.get(record.subject);
    if (sequences === undefined) {
      this.#bySubject.set(record.subject, [record.sequence]);
    } else {
      sequences.push(record.sequence);
    }
  }

  #removeSubject(subject: string, below: number): void {
    for (const sequence of [...(this.#bySubject.get(subject) ?? [])]) {
      if (sequence < below) this.#remove(sequence);
    }
  }

  #remove(sequence: number): void {
    const record = this.#records.get(sequence);
    if (record === undefined) return;
    this.#records.delete(sequence);
    this.#bytes -= record.payload.length;
    const rest = (this.#bySubject.get(record.subject) ?? []).filter((each) => each !== sequence);
    if (rest.length === 0) {
      this.#bySubject.delete(record.subject);
    } else {
      this.#bySubject.set(record.subject, rest);
    }
    for (const [filter, last] of this.#lastByFilter) {
      if (last === sequence) this.#lastByFilter.delete(filter);
    }
  }

  #clear(): void {
    this.#records.clear();
    this.#bytes = 0;
    this.#bySubject.clear();
    this.#lastByFilter.clear();
    this.#before.clear();
  }
}

function ttlMs(text: string | undefined): number | undefined {
  const match = /^([0-9]+)(s|m|h)?$/.exec(text ?? "");
  if (match === null) return undefined;
  const unitMs = { s: 1000, m: 60_000, h: 3_600_000 }[match[2] ?? "s"] ?? 1000;
  return Number(match[1]) * unitMs;
}
