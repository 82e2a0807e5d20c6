import type { AppendEffect, StoredRecord } from "@ringwall/actor";
import { HEADER } from "@ringwall/streams";

/** In-memory fake of a JetStream stream that keeps one value per key, with fences and purges. */
export class MemoryStream {
  readonly #last = new Map<string, StoredRecord>();
  #sequence = 0;
  /** Base timestamp. Each record is stored at this time plus one millisecond per sequence. */
  beganUnixMs = 1_000_000;

  /** Stores an append and its `before` records. Returns undefined if the fence does not match. */
  append({ before = [], ...effect }: AppendEffect): StoredRecord | undefined {
    const { expect, subject, payload, write } = effect;
    if (expect !== undefined && this.fence(expect.filter ?? subject) !== expect.sequence) {
      return undefined;
    }
    for (const record of before) {
      this.append({ kind: "append", tag: "", stream: effect.stream, ...record });
    }
    this.#sequence += 1;
    const record = {
      subject,
      sequence: this.#sequence,
      payload,
      headers: { ...effect.headers, ...(write === undefined ? {} : { [HEADER.write]: write }) },
      timeUnixMs: this.beganUnixMs + this.#sequence,
    };
    this.#last.set(subject, record);
    return record;
  }

  /** Returns the last message of each subject that matches `filter`, in sequence order. */
  lastPerSubject(filter: string): StoredRecord[] {
    return [...this.#last.values()]
      .filter((record) => matches(filter, record.subject))
      .sort((a, b) => a.sequence - b.sequence);
  }

  /** Returns the last sequence among the messages that match `filter`. */
  fence(filter: string): number {
    return this.lastPerSubject(filter).at(-1)?.sequence ?? 0;
  }

  /** Last sequence of the stream. */
  get sequence(): number {
    return this.#sequence;
  }

  /** Takes a snapshot and returns a function that restores it. */
  backUp(): () => void {
    const last = new Map(this.#last);
    const sequence = this.#sequence;
    return () => {
      this.#last.clear();
      for (const [subject, record] of last) this.#last.set(subject, record);
      this.#sequence = sequence;
    };
  }

  /** Deletes a subject's message, simulating the expiry of a removal marker. */
  expire(subject: string): void {
    this.#last.delete(subject);
  }
}

function matches(filter: string, subject: string): boolean {
  return filter.endsWith(">") ? subject.startsWith(filter.slice(0, -1)) : subject === filter;
}
