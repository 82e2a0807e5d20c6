import type { StoredRecord } from "@ringwall/actor";
import type { KeeperContext } from "../context.ts";

/** Maximum queued records. Further ones are read later. */
const MAX_RECORDS = 1_000;

/** Maximum total size of the queued records. */
const MAX_BYTES = 8 * 1024 * 1024;

/**
 * A bounded queue over RENDERED. When the queue is full, reading pauses and
 * resumes at the same position once it has drained.
 */
export class RenderedQueue {
  readonly #context: KeeperContext;
  readonly #changed: () => void;
  #records: StoredRecord[] = [];
  #bytes = 0;
  /** The sequence to resume from, while reading is paused. */
  #resumeAt: number | undefined;
  #stop: () => void = () => undefined;
  #lost = false;

  /** `changed` is called for each new batch, and when the stream is recreated or rolled back. */
  constructor(context: KeeperContext, changed: () => void) {
    this.#context = context;
    this.#changed = changed;
  }

  /** True if the stream was recreated or rolled back. */
  get isLost(): boolean {
    return this.#lost;
  }

  /** Clears the queue and starts reading at sequence `from`. */
  open(from: number): void {
    this.close();
    this.#lost = false;
    this.#follow(from);
  }

  /** Stops reading and drops what is queued. */
  close(): void {
    this.#stop();
    this.#records = [];
    this.#bytes = 0;
    this.#resumeAt = undefined;
  }

  /** Dequeues the next batch, if there is one. */
  next(): StoredRecord | undefined {
    const record = this.#records.shift();
    if (record !== undefined) {
      this.#bytes -= record.payload.length;
    } else if (this.#resumeAt !== undefined) {
      const from = this.#resumeAt;
      this.#resumeAt = undefined;
      this.#follow(from);
    }
    return record;
  }

  #follow(from: number): void {
    const { tasks, names } = this.#context;
    this.#stop = tasks.follow(
      { stream: "RENDERED", filters: [names.rendered], from },
      {
        record: (record) => this.#add(record),
        lost: () => {
          this.#lost = true;
          this.#changed();
        },
      },
    );
  }

  #add(record: StoredRecord): void {
    this.#records.push(record);
    this.#bytes += record.payload.length;
    if (this.#records.length >= MAX_RECORDS || this.#bytes >= MAX_BYTES) {
      this.#stop();
      this.#resumeAt = record.sequence + 1;
    }
    this.#changed();
  }
}
