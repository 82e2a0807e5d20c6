import { EffectFailed, readAt, type Task } from "@ringwall/actor";
import { append, HEADER, type Write } from "@ringwall/streams";
import type { KeeperContext } from "../context.ts";
import type { LogEnd } from "./open-partition.ts";

type Place = Pick<LogEnd, "sequence" | "write">;

/**
 * Tracks the last record of a partition's log, which fences the next write. A sequence number alone
 * cannot distinguish two incarnations of the log. After a reconnect, the record's write id is
 * therefore verified before the next write, and after any write that was in flight.
 */
export class FencedEnd {
  readonly #context: KeeperContext;
  readonly #subject: string;
  readonly #suspect: (reason: string) => void;
  #place: Place = { sequence: 0, write: "" };
  #isDoubtful = false;

  /**
   * `suspect` is called with the reason when the log turns out to differ from the one that was
   * read.
   */
  constructor(context: KeeperContext, subject: string, suspect: (reason: string) => void) {
    this.#context = context;
    this.#subject = subject;
    this.#suspect = suspect;
  }

  /** Sets the end of the log, as reported by the stream leader. */
  opened({ sequence, write }: Place): void {
    this.#place = { sequence, write };
  }

  /** Forces verification at the next write. Call when the store may have been replaced. */
  doubt(): void {
    this.#isDoubtful = true;
  }

  /** Cancels pending verification. Call just before reading the log's end from the leader. */
  trust(): void {
    this.#isDoubtful = false;
  }

  /**
   * Appends a record with a fence. Throws EffectFailed, with code `fence-lost` if another writer
   * appended first or the log was replaced.
   */
  *store(record: Omit<Write, "stream" | "subject" | "fence">): Task<number> {
    yield* this.#confirm(this.#place);
    const before = this.#place;
    const write = this.#context.nextWrite();
    const { sequence } = before;
    const fence = { sequence, write };
    const stored = yield* append({ stream: "VERSIONS", subject: this.#subject, fence, ...record });
    this.#place = { sequence: stored, write };
    yield* this.#confirm(before);
    return stored;
  }

  *#confirm({ sequence, write }: Place): Task<void> {
    if (!this.#isDoubtful) return;
    this.#isDoubtful = false;
    const record = sequence === 0 ? undefined : yield* readAt("VERSIONS", sequence);
    if (sequence > 0 && record?.headers[HEADER.write] !== write) {
      const detail = `the record at sequence ${sequence} is another than it was`;
      this.#suspect(detail);
      throw new EffectFailed("append", "fence-lost", detail);
    }
  }
}
