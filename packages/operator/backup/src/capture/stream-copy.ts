import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import type { Message, StoredRecord } from "@ringwall/actor";
import { OperatorError } from "@ringwall/basics";
import { type Bus, creationTime, headerLines, Readers } from "@ringwall/bus/store";
import type { StreamName } from "@ringwall/streams";
import type { ArchiveWriter } from "../archive/archive-writer.ts";
import { type Job, notAdmin, PATIENCE_MS, withRetry } from "../job.ts";
import { findStream } from "../store-state.ts";

const POLL_MS = 5;
/** After this long without a record, the leader is asked whether any are left. */
const QUIET_MS = 100;

/** Follows one stream into the archive, and notices records that were deleted before it read them. */
export class StreamCopy {
  readonly name: StreamName;
  readonly #bus: Bus;
  readonly #writer: ArchiveWriter;
  readonly #job: Job;
  readonly #onRecord: (record: StoredRecord) => void;
  /** The subjects that were copied, if the stream is one whose logs are trimmed. */
  readonly #logs = new Set<string>();
  #readers: Readers | undefined;
  #created: string | undefined;
  #messages = 0;
  #copied = 0;
  /** Every sequence up to this one was copied or is deleted. */
  #position = 0;
  #firstGap = Number.POSITIVE_INFINITY;
  #failure: Error | undefined;

  constructor(
    name: StreamName,
    bus: Bus,
    writer: ArchiveWriter,
    job: Job,
    onRecord: (record: StoredRecord) => void = () => undefined,
  ) {
    this.#onRecord = onRecord;
    this.name = name;
    this.#bus = bus;
    this.#writer = writer;
    this.#job = job;
  }

  /** The first sequence that was found deleted since `forgetGaps`, or Infinity. */
  get firstGap(): number {
    return this.#firstGap;
  }

  forgetGaps(): void {
    this.#firstGap = Number.POSITIVE_INFINITY;
  }

  /** Copies the records that the stream has now, and keeps following it until `close`. */
  async start(): Promise<void> {
    const { lastSequence } = await this.readEnd();
    const inbox = {
      deliver: (message: Message) => this.#handle(message),
      full: false,
      whenRoom: (resume: () => void) => void this.#writer.drained().then(resume),
    };
    this.#readers = new Readers(this.#bus, inbox, `backup-${randomUUID()}`);
    this.#readers.follow({
      kind: "follow",
      reader: this.name,
      stream: this.name,
      filters: [],
      from: "all",
    });
    await this.reach(lastSequence);
  }

  close(): void {
    this.#readers?.close();
  }

  /** Asks the leader where the stream ends now. */
  async readEnd(): Promise<{ created: string; lastSequence: number }> {
    const info = await withRetry(this.#job, () => findStream(this.#bus, this.name));
    if (info === undefined) {
      throw new OperatorError(
        "refused",
        `stream ${this.#bus.names.stream(this.name)} does not exist`,
        {
          hint: "start the control plane, which creates the streams",
        },
      );
    }
    this.#created ??= creationTime(info);
    if (this.#created !== creationTime(info))
      throw new Error(`${this.name} was recreated during the backup`);
    this.#messages = info.state.messages;
    return { created: this.#created, lastSequence: Math.max(info.state.last_seq, this.#position) };
  }

  /** Returns where each of the stream's logs starts now. */
  async readFirstSequences(): Promise<Record<string, number>> {
    const entries = [...this.#logs].map(async (subject) => [
      subject,
      (await this.#findNext(subject, 1)) ?? Number.MAX_SAFE_INTEGER,
    ]);
    return Object.fromEntries(await Promise.all(entries));
  }

  /** Waits until every record up to `sequence` is copied or known to be deleted. */
  async reach(sequence: number): Promise<void> {
    for (let movedMs = performance.now(); ;) {
      this.#job.signal.throwIfAborted();
      this.#writer.throwIfFailed();
      if (this.#failure !== undefined) throw this.#failure;
      const position = this.#position;
      if (position >= sequence) return;
      this.#job.progress(`copying ${this.name}`, Math.min(1, this.#copied / (this.#messages || 1)));
      const quietMs = performance.now() - movedMs;
      if (quietMs > PATIENCE_MS) throw new Error(`${this.name} delivers no records`);
      if (quietMs > QUIET_MS) {
        const next = await this.#findNext(">", position + 1);
        if (next === undefined || next > sequence) this.#skipTo(sequence);
      }
      await delay(quietMs > QUIET_MS ? QUIET_MS : POLL_MS);
      if (this.#position > position) movedMs = performance.now();
    }
  }

  async #findNext(filter: string, from: number): Promise<number | undefined> {
    const { jsm, names } = this.#bus;
    const query = { seq: from, next_by_subj: filter };
    return (
      await withRetry(this.#job, () => jsm.streams.getMessage(names.stream(this.name), query))
    )?.seq;
  }

  #handle(message: Message): void {
    if (message.kind === "failed" && message.code === "denied") this.#failure = notAdmin();
    else if (message.kind === "reader-lost" || message.kind === "failed")
      this.#failure = new Error(message.detail);
    if (message.kind !== "record" || message.record.sequence <= this.#position) return;
    const { record } = message;
    this.#skipTo(record.sequence - 1);
    this.#position = record.sequence;
    this.#copied += 1;
    if (this.name === "VERSIONS" || this.name === "RENDERED") this.#logs.add(record.subject);
    this.#onRecord(record);
    this.#writer.add(this.name, { ...record, headers: headerLines(record.headers) });
  }

  #skipTo(sequence: number): void {
    if (sequence <= this.#position) return;
    this.#firstGap = Math.min(this.#firstGap, this.#position + 1);
    this.#position = sequence;
  }
}
