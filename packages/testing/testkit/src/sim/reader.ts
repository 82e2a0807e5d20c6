import type { FollowEffect, Inbox, StoredRecord } from "@ringwall/actor";
import { CLOCK_SKEW_MS, HEADER } from "@ringwall/streams";
import { chance, type DriverHost } from "./append.ts";
import type { SimStream } from "./stream.ts";
import { subjectTest } from "./subject.ts";

const LATENCY_MS = 0.2;
const JITTER_MS = 0.8;
/** Maximum records delivered before yielding to other events. */
const BURST = 32;
/** Number of recently delivered records kept to detect a stream rollback. */
const TRAIL = 32;
/** Pause before a reader asks again for a stream that has no leader. */
const RETRY_MS = 500;

/**
 * An ordered consumer: delivers each record once, in order, with backpressure from the mailbox.
 * Like the real NATS reader, it checks after a reconnect that the stream was not recreated or
 * rolled back.
 */
export class SimReader {
  readonly #host: DriverHost;
  readonly #effect: FollowEffect;
  readonly #stream: SimStream;
  readonly #inbox: Inbox;
  readonly #onLost: () => void;
  readonly #takes: (subject: string) => boolean;
  #next = 1;
  /** No undelivered matching record exists up to this sequence. Reset on reconnect. */
  #passed = 0;
  #createdUnixNs: bigint;
  #originLast: number;
  /** The most recently delivered records. */
  #trail: StoredRecord[] = [];
  /** True after a reconnect, until `#trail` has been compared with the stream. */
  #suspicious = false;
  /**
   * True until the first record after a reconnect, which must not be older than its predecessor if
   * that one is gone.
   */
  #isRevived = false;
  /**
   * For last-per-subject reads: up to this sequence, only each subject's last record is delivered.
   */
  #lastOnlyUpTo = 0;
  /** The last sequence that the reader's replica has; undefined while the replica is current. */
  #replicated: number | undefined;
  #caughtUp = false;
  #scheduled = false;
  #over = false;
  #isDisconnected = false;

  constructor(
    host: DriverHost,
    effect: FollowEffect,
    stream: SimStream,
    inbox: Inbox,
    onLost: () => void,
  ) {
    this.#host = host;
    this.#effect = effect;
    this.#stream = stream;
    this.#inbox = inbox;
    this.#onLost = onLost;
    this.#takes = subjectTest(effect.filters);
    this.#createdUnixNs = stream.createdUnixNs;
    this.#originLast = stream.lastSequence;
    const { from } = effect;
    if (from === "new") {
      this.#next = stream.lastSequence + 1;
    } else if (typeof from === "number") {
      this.#next = Math.max(1, from);
    } else if (typeof from === "object") {
      const isBefore = (record?: StoredRecord) =>
        (record?.timeUnixMs ?? Infinity) < from.sinceUnixMs;
      while (isBefore(stream.next(this.#next, () => true))) this.#next += 1;
    } else if (from === "last-per-subject") {
      this.#lastOnlyUpTo = stream.lastSequence;
    }
    this.wake();
  }

  /** True if this reader follows `stream` and its filters match `subject`. */
  reads(stream: SimStream, subject: string): boolean {
    return this.#stream === stream && this.#takes(subject);
  }

  /** Schedules a check for new records. */
  wake(): void {
    if (this.#scheduled || this.#over || this.#isDisconnected) return;
    this.#scheduled = true;
    const { faults } = this.#host;
    if (this.#replicated === undefined && chance(this.#host, faults.lag)) this.#fallBehind();
    const late = faults.delay > 0 && this.#host.random() < faults.delay;
    const delayMs =
      LATENCY_MS +
      this.#host.random() * JITTER_MS +
      (late ? this.#host.random() * faults.delayMs : 0);
    this.#host.schedule.after(delayMs, () => {
      this.#scheduled = false;
      this.#pump();
    });
  }

  /** Pauses delivery until `reconnect`. */
  disconnect(): void {
    this.#isDisconnected = true;
  }

  /** Resumes delivery, after checking that the stream is unchanged. */
  reconnect(): void {
    this.#isDisconnected = false;
    this.#suspicious = true;
    this.#isRevived = true;
    this.#passed = 0;
    this.wake();
  }

  /** Stops the reader permanently. */
  end(): void {
    this.#over = true;
  }

  /** Simulates replica lag: the replica stalls temporarily between the reader and the leader. */
  #fallBehind(): void {
    const { faults, schedule } = this.#host;
    const unread = Math.max(0, this.#stream.lastSequence - this.#next + 1);
    this.#replicated = this.#next - 1 + Math.floor(this.#host.random() * unread);
    // What reaches the replica later is delivered even if it is not the last of its subject.
    this.#lastOnlyUpTo = Math.min(this.#lastOnlyUpTo, this.#replicated);
    schedule.after(this.#host.random() * faults.lagMs, () => {
      this.#replicated = undefined;
      this.wake();
    });
  }

  #pump(): void {
    if (this.#over || this.#isDisconnected) return;
    if (!this.#stream.hasLeader && (!this.#caughtUp || this.#suspicious)) {
      // Starting, resuming and catching up all need the leader's answer.
      this.#host.schedule.after(RETRY_MS, () => this.wake());
      return;
    }
    const problem = this.#problem();
    if (problem !== undefined) {
      this.#lose(problem);
      return;
    }
    for (let i = 0; i < BURST; i += 1) {
      if (this.#inbox.full) {
        this.#inbox.whenRoom(() => this.wake());
        return;
      }
      const record = this.#stream.next(Math.max(this.#next, this.#passed + 1), this.#takes);
      if (record === undefined) {
        this.#passed = this.#stream.lastSequence;
        this.#catchUp();
        return;
      }
      // The replica has nothing more, but the leader does: the reader has not caught up.
      if (record.sequence > (this.#replicated ?? Number.POSITIVE_INFINITY)) return;
      this.#next = record.sequence + 1;
      if (record.sequence <= this.#lastOnlyUpTo && !this.#stream.isLast(record)) continue;
      if (
        this.#isRevived &&
        (this.#trail.at(-1)?.timeUnixMs ?? 0) > record.timeUnixMs + CLOCK_SKEW_MS
      ) {
        this.#lose(`message ${record.sequence} is older than what was read`);
        return;
      }
      this.#isRevived = false;
      this.#trail.push(record);
      if (this.#trail.length > 2 * TRAIL) this.#trail = this.#trail.slice(-TRAIL);
      const ageMs = Math.max(0, this.#host.serverWallMs() - record.timeUnixMs);
      const dated = { ...record, storedAtMs: this.#host.schedule.nowMs - ageMs };
      this.#inbox.deliver({
        kind: "record",
        reader: this.#effect.reader,
        record: this.#effect.headersOnly === true ? withoutPayload(dated) : dated,
      });
      if (record.sequence >= this.#originLast) this.#catchUp();
    }
    this.wake();
  }

  #lose(detail: string): void {
    this.#over = true;
    this.#onLost();
    this.#inbox.deliver({ kind: "reader-lost", reader: this.#effect.reader, detail });
  }

  #problem(): string | undefined {
    const { lastSequence, createdUnixNs } = this.#stream;
    const wanted = this.#next - 1;
    if (lastSequence < wanted || lastSequence < this.#originLast) {
      return `stream ends at ${lastSequence}, ${Math.max(wanted, this.#originLast)} was there before`;
    }
    if (createdUnixNs !== this.#createdUnixNs) return "stream was recreated";
    const problem = this.#suspicious ? this.#problemOfTrail() : undefined;
    this.#suspicious = false;
    return problem;
  }

  /**
   * Detects a rollback like the real reader: walks `#trail` backwards to the first stored record.
   */
  #problemOfTrail(): string | undefined {
    const reached = this.#trail.at(-1)?.sequence ?? 0;
    const replaced = new Set<string>();
    for (const record of this.#trail.toReversed()) {
      const { sequence, subject, headers } = record;
      const stored = this.#stream.at(sequence);
      if (stored !== undefined) {
        if (sequence === reached) this.#isRevived = false;
        return stored === record ? undefined : `message ${sequence} is another than it was`;
      }
      if (sequence < this.#stream.firstSequence) return undefined;
      if (headers[HEADER.ttl] === undefined && !replaced.has(subject)) {
        const last = this.#stream.last(subject)?.sequence ?? 0;
        if (last <= reached) return `message ${sequence} is gone, and nothing has replaced it`;
      }
      replaced.add(subject);
    }
    return undefined;
  }

  #catchUp(): void {
    if (!this.#caughtUp) {
      this.#caughtUp = true;
      const sequence = Math.max(this.#originLast, this.#trail.at(-1)?.sequence ?? 0);
      this.#inbox.deliver({ kind: "caught-up", reader: this.#effect.reader, sequence });
    }
  }
}

function withoutPayload(record: StoredRecord): StoredRecord {
  const headers = { ...record.headers, "Nats-Msg-Size": String(record.payload.length) };
  return { ...record, payload: new Uint8Array(), headers };
}
