import { EffectFailed, readAt, type Task } from "@ringwall/actor";
import { append, HEADER, type Write } from "@ringwall/streams";
import type { KeeperContext } from "../context.ts";
import type { LogEnd } from "./open-log.ts";

type LogTail = Pick<LogEnd, "sequence" | "write">;

/**
 * Tracks the last record of the log, which fences the next write. A sequence number alone
 * cannot distinguish two incarnations of the log. After a reconnect, the record's write id is
 * therefore verified before the next write, and after any write that was in flight.
 */
export class FencedAppender {
  readonly #context: KeeperContext;
  readonly #suspect: (reason: string) => void;
  #tail: LogTail = { sequence: 0, write: "" };
  #needsVerification = false;

  /**
   * `suspect` is called with the reason when the log turns out to differ from the one that was
   * read.
   */
  constructor(context: KeeperContext, suspect: (reason: string) => void) {
    this.#context = context;
    this.#suspect = suspect;
  }

  /** Sets the end of the log, as reported by the stream leader. */
  setTail({ sequence, write }: LogTail): void {
    this.#tail = { sequence, write };
  }

  /** Forces verification at the next write. Call when the store may have been replaced. */
  requireVerification(): void {
    this.#needsVerification = true;
  }

  /** Cancels pending verification. Call just before reading the log's end from the leader. */
  skipVerification(): void {
    this.#needsVerification = false;
  }

  /**
   * Appends a record with a fence. Throws EffectFailed, with code `fence-lost` if another writer
   * appended first or the log was replaced.
   */
  *store(record: Omit<Write, "stream" | "subject" | "fence">): Task<number> {
    yield* this.#verify(this.#tail);
    const before = this.#tail;
    const write = this.#context.nextWrite();
    const { sequence } = before;
    const fence = { sequence, write };
    const subject = this.#context.names.versions;
    const stored = yield* append({ stream: "VERSIONS", subject, fence, ...record });
    this.#tail = { sequence: stored, write };
    yield* this.#verify(before);
    return stored;
  }

  *#verify({ sequence, write }: LogTail): Task<void> {
    if (!this.#needsVerification) return;
    this.#needsVerification = false;
    const record = sequence === 0 ? undefined : yield* readAt("VERSIONS", sequence);
    if (sequence > 0 && record?.headers[HEADER.write] !== write) {
      const detail = `VERSIONS record ${sequence} has changed since it was read`;
      this.#suspect(detail);
      throw new EffectFailed("append", "fence-lost", detail);
    }
  }
}
