import { type ConsumerConfig, DeliverPolicy } from "@nats-io/jetstream";
import type { Msg } from "@nats-io/nats-core";
import type { FollowEffect, Inbox, StoredRecord, StreamState } from "@ringwall/actor";
import { Backoff, messageOf } from "@ringwall/basics";
import { HEADER } from "@ringwall/streams";
import type { Bus } from "../connection/connect.ts";
import { isDenied, isStreamNotFound } from "../errors.ts";
import type { DeliveryInfo } from "./delivery-info.ts";
import { fromWire } from "./headers.ts";
import { hasMessageFrom, isLocal, isReplicated, leaderInfo } from "./leader.ts";
import { type ConsumerCheck, PushConsumer } from "./push-consumer.ts";
import { toStreamState } from "./read.ts";
import { RecordClock } from "./record-clock.ts";
import { RollbackDetector } from "./rollback-detector.ts";
import { SkippedRecordTracker } from "./skipped-record-tracker.ts";

const RETRY_MIN_MS = 100;
const RETRY_MAX_MS = 2000;
/** Delay before a denied request is retried. Permissions can be fixed without a restart. */
const DENIED_RETRY_MS = 5000;
/** A consumer that may be quiet is replaced by a quiet one after this many idle heartbeats. */
const QUIET_AFTER_HEARTBEATS = 5;

/** A reader's dependencies other than the connection. */
interface ReaderHost {
  readonly inbox: Inbox;
  /** Returns a fresh consumer name. Consumers are never reused. */
  consumerName(): string;
  /** Called when the reader ends because its stream was deleted, recreated or rolled back. */
  lost(): void;
  /** Called when a server has skipped a record that the stream must have. */
  skipped(server: string, sequence: number): void;
}

type State =
  | { readonly kind: "starting" }
  | { readonly kind: "following"; readonly consumer: PushConsumer }
  | { readonly kind: "ended" };

/**
 * Delivers a stream's messages in order and exactly once, across connection, server and consumer
 * failures. Uses one push consumer at a time, without acknowledgements. A gap in the delivery
 * count, missed heartbeats or a reconnect replace the consumer with one that starts after the last
 * delivered message. On a single server, a reader that has caught up and is idle changes to a quiet
 * consumer. It cannot start with one, because it may need a heartbeat to learn that it has caught up.
 *
 * Before resuming, the reader verifies that the stream was not recreated or rolled back: it has the
 * same creation time, is no shorter, and still holds the last delivered messages.
 *
 * In a cluster the consumer may be on a replica that lags. "Nothing pending" from the consumer
 * therefore counts as caught up only after the stream's leader has confirmed it.
 * The replica may also be damaged, so a gap in CONFIG makes the reader try another one.
 */
export class OrderedReader {
  readonly #bus: Bus;
  readonly #effect: FollowEffect;
  readonly #host: ReaderHost;
  readonly #stream: string;
  #state: State = { kind: "starting" };
  /** The stream's state at the first successful check. */
  #origin: StreamState | undefined;
  readonly #rollbackDetector = new RollbackDetector();
  readonly #gaps = new SkippedRecordTracker();
  /** The server of the current consumer. Messages can arrive before it is known. */
  #server: Promise<string> | undefined;
  #replicas = 1;
  #clock: RecordClock | undefined;
  #delivered = 0;
  /**
   * The next sequence to read. Undefined until the first message, unless `from` is a number or
   * "new".
   */
  #next: number | undefined;
  #idleHeartbeats = 0;
  #caughtUp = false;
  #isReplicated = false;
  #isLocal = false;
  #isConfirming = false;
  readonly #backoff = new Backoff(RETRY_MIN_MS, RETRY_MAX_MS);
  #timer: NodeJS.Timeout | undefined;
  /** Incremented on each start, so that a superseded start can detect it and stop. */
  #startCount = 0;
  #problem: string | undefined;

  constructor(bus: Bus, effect: FollowEffect, host: ReaderHost) {
    this.#bus = bus;
    this.#effect = effect;
    this.#host = host;
    this.#stream = bus.names.stream(effect.stream);
    this.#next = typeof effect.from === "number" ? Math.max(1, effect.from) : undefined;
    void this.#start();
  }

  /** The server's error while it denies this reader, which keeps retrying; otherwise undefined. */
  get problem(): string | undefined {
    return this.#problem;
  }

  /** Replaces the consumer, resuming after the last delivered message. */
  restart({ isQuiet } = { isQuiet: false }): void {
    if (this.#state.kind !== "ended") {
      this.#deleteConsumer();
      clearTimeout(this.#timer);
      this.#state = { kind: "starting" };
      this.#backoff.reset();
      void this.#start(isQuiet);
    }
  }

  /** True if the reader has a quiet consumer, which needs fewer checks. */
  get isQuiet(): boolean {
    return this.#state.kind === "following" && this.#state.consumer.isQuiet;
  }

  /** Replaces the consumer if it is broken. */
  check(round: ConsumerCheck): void {
    if (this.#state.kind !== "following") return;
    const { consumer } = this.#state;
    // Stands in for the heartbeats that a quiet consumer leaves out.
    if (consumer.isQuiet && consumer.isDrained) this.#clock?.noteDrained(performance.now());
    consumer.check(round);
  }

  /** Ends the reader without notifying the actor. */
  end(): void {
    this.#deleteConsumer();
    clearTimeout(this.#timer);
    this.#state = { kind: "ended" };
  }

  async #start(isQuiet = false): Promise<void> {
    this.#startCount += 1;
    const life = this.#startCount;
    const overtaken = () => this.#state.kind === "ended" || this.#startCount !== life;
    try {
      const problem = await this.#open(overtaken, isQuiet);
      if (overtaken()) return;
      this.#problem = undefined;
      if (problem !== undefined) this.#reportLost(problem);
    } catch (error) {
      if (overtaken()) return;
      if (isStreamNotFound(error)) {
        this.#reportLost(`stream ${this.#stream} does not exist`);
        return;
      }
      if (isDenied(error)) {
        this.#handleDenied(error);
        return;
      }
      this.#scheduleRestart(this.#backoff.nextMs() * (0.5 + Math.random() / 2));
    }
  }

  #scheduleRestart(afterMs: number): void {
    this.#deleteConsumer();
    clearTimeout(this.#timer);
    this.#state = { kind: "starting" };
    // Invalidate any start that is still in progress.
    this.#startCount += 1;
    this.#timer = setTimeout(() => void this.#start(), afterMs);
  }

  /** Opens a consumer. Returns a reason if the stream was recreated or rolled back. */
  async #open(overtaken: () => boolean, isQuiet: boolean): Promise<string | undefined> {
    const { state: before, problem } = await this.#checkStream();
    if (problem !== undefined || overtaken()) return problem;
    const first = this.#origin === undefined;
    this.#origin ??= before;
    if (this.#effect.from === "new") this.#next ??= before.lastSequence + 1;
    const name = this.#host.consumerName();
    const options = {
      stream: this.#stream,
      name,
      selection: this.#selection(),
      isQuiet: isQuiet && this.#isLocal,
    };
    const consumer = new PushConsumer(this.#bus, this.#host.inbox, options, {
      message: (message, place) => this.#handleMessage(message, place),
      idle: () => this.#handleIdle(),
      broken: () => this.restart(),
      denied: (error) => this.#handleDenied(error),
    });
    this.#state = { kind: "following", consumer };
    this.#idleHeartbeats = 0;
    // If NATS names no server, each consumer counts as one, so that no gap blocks the reader for ever.
    this.#server = consumer.created.then(
      ({ cluster }) => cluster?.leader ?? name,
      () => "",
    );
    const info = await consumer.created;
    if (overtaken()) return undefined;
    this.#backoff.reset();
    if (info.num_pending === 0 && info.delivered.consumer_seq === 0) this.#handleDrained();
    if (!first) {
      // The stream may have been replaced between the check and the consumer's creation.
      return (await this.#checkStream()).problem;
    }
    return undefined;
  }

  /**
   * Fetches the stream's state and checks it for a rollback. The reader's position is captured
   * first, because messages delivered during the request may lie beyond the reported end.
   */
  async #checkStream(): Promise<{ state: StreamState; problem: string | undefined }> {
    const wanted = (this.#next ?? 1) - 1;
    const info = await leaderInfo(this.#bus, this.#stream);
    this.#isReplicated = isReplicated(info);
    this.#isLocal = isLocal(this.#bus, info);
    this.#replicas = info.config.num_replicas;
    const state = toStreamState(info);
    const unixMs = info.ts === undefined ? Date.now() : Date.parse(info.ts);
    this.#clock = new RecordClock({ unixMs, lastSequence: state.lastSequence }, performance.now());
    return { state, problem: await this.#detectRollback(state, wanted) };
  }

  #selection(): Partial<ConsumerConfig> {
    const { filters, from } = this.#effect;
    return {
      ...(this.#next !== undefined
        ? { deliver_policy: DeliverPolicy.StartSequence, opt_start_seq: this.#next }
        : deliverPolicyFor(from)),
      ...(this.#effect.headersOnly === true ? { headers_only: true } : {}),
      ...(filters.length === 1 && filters[0] !== undefined ? { filter_subject: filters[0] } : {}),
      ...(filters.length > 1 ? { filter_subjects: [...filters] } : {}),
      ...(filters.length === 0 && from === "last-per-subject" ? { filter_subject: ">" } : {}),
    };
  }

  async #detectRollback(now: StreamState, wanted: number): Promise<string | undefined> {
    if (now.lastSequence < wanted) {
      return `stream ${this.#stream} ends at ${now.lastSequence}, before the expected sequence ${wanted}`;
    }
    if (this.#origin === undefined) return undefined;
    if (now.createdUnixNs !== this.#origin.createdUnixNs) {
      return `stream ${this.#stream} was recreated`;
    }
    if (now.lastSequence < this.#origin.lastSequence) {
      return `stream ${this.#stream} ends at ${now.lastSequence}, but had reached ${this.#origin.lastSequence}`;
    }
    const { streams } = this.#bus.jsm;
    const problem = await this.#rollbackDetector.check(
      {
        timeAt: async (seq) => (await streams.getMessage(this.#stream, { seq }))?.time.getTime(),
        lastOf: async (subject) =>
          (await streams.getMessage(this.#stream, { last_by_subj: subject }))?.seq,
      },
      now.firstSequence,
    );
    return problem === undefined ? undefined : `stream ${this.#stream}: ${problem}`;
  }

  #handleMessage(message: Msg, place: DeliveryInfo): void {
    if (place.delivery === 1 && this.#rollbackDetector.isDoubtful(place.unixMs)) {
      this.#reportLost(
        `stream ${this.#stream}: message ${place.sequence} is older than the last one read`,
      );
      return;
    }
    if (this.#avoidGap(place.sequence)) return;
    const nowMs = performance.now();
    const record: StoredRecord = {
      subject: message.subject,
      sequence: place.sequence,
      // Copy the payload, so that a reducer that keeps it does not retain the socket's buffer.
      payload: message.data.slice(),
      headers: fromWire(message.headers),
      timeUnixMs: place.unixMs,
      storedAtMs: this.#clock?.storedAtMs(place.sequence, place.unixMs, nowMs),
    };
    if (place.pending === 0) this.#clock?.noteDrained(nowMs);
    this.#delivered = place.sequence;
    this.#rollbackDetector.add({
      sequence: place.sequence,
      subject: message.subject,
      unixMs: record.timeUnixMs,
      expires: record.headers[HEADER.ttl] !== undefined,
    });
    this.#next = place.sequence + 1;
    this.#host.inbox.deliver({ kind: "record", reader: this.#effect.reader, record });
    if (place.sequence >= (this.#origin?.lastSequence ?? 0)) {
      this.#reportCaughtUp();
    } else if (place.pending === 0) {
      this.#handleDrained();
    }
  }

  /** Returns true if the consumer has skipped a record of CONFIG, and is being replaced. */
  #avoidGap(sequence: number): boolean {
    const { stream, from } = this.#effect;
    const expected = this.#next ?? (from === "all" ? 1 : sequence);
    if (stream !== "CONFIG" || this.#replicas === 1 || sequence === expected) return false;
    if (this.#gaps.isLost(expected, sequence, this.#replicas)) return false;
    void this.#server?.then((server) => {
      if (server !== "" && this.#gaps.add(server, expected, sequence))
        this.#host.skipped(server, expected);
    });
    // NATS places each consumer on a random replica.
    this.#scheduleRestart(RETRY_MIN_MS);
    return true;
  }

  #handleIdle(): void {
    this.#clock?.noteDrained(performance.now());
    this.#handleDrained({ isIdle: true });
    this.#idleHeartbeats += 1;
    if (this.#isLocal && !this.isQuiet && this.#idleHeartbeats >= QUIET_AFTER_HEARTBEATS)
      this.restart({ isQuiet: true });
  }

  /**
   * Handles a consumer with nothing pending. `isIdle` means that it was idle for a whole heartbeat.
   */
  #handleDrained({ isIdle } = { isIdle: false }): void {
    if (!this.#isReplicated) {
      this.#reportCaughtUp();
    } else if (!this.#caughtUp && !this.#isConfirming) {
      void this.#confirmWithLeader(isIdle);
    }
  }

  /**
   * Reports `caught-up` if the leader has nothing more for this reader. Otherwise the next
   * heartbeat checks again.
   */
  async #confirmWithLeader(isIdle: boolean): Promise<void> {
    const { filters, from } = this.#effect;
    const state = this.#state;
    const sequence = this.#next ?? 1;
    const unixMs = typeof from === "object" ? from.sinceUnixMs : 0;
    this.#isConfirming = true;
    try {
      const end = this.#origin?.lastSequence ?? 0;
      const isBehind =
        sequence <= end &&
        (await hasMessageFrom(this.#bus, this.#stream, filters, { sequence, unixMs }));
      if (this.#state !== state) return;
      if (!isBehind) {
        // A leader whose last record of CONFIG is damaged denies that it has one.
        const lacksEnd = this.#effect.stream === "CONFIG" && (this.#next ?? 1) <= end;
        if (!lacksEnd || (isIdle && !this.#avoidGap(end + 1))) this.#reportCaughtUp();
      } else if (isIdle && sequence === (this.#next ?? 1)) {
        // The replica makes no progress. The server may place the next consumer on another one.
        this.restart();
      }
    } catch (error) {
      if (this.#state === state && isDenied(error)) this.#handleDenied(error);
    } finally {
      this.#isConfirming = false;
    }
  }

  #reportCaughtUp(): void {
    if (!this.#caughtUp) {
      this.#caughtUp = true;
      const sequence = Math.max(this.#origin?.lastSequence ?? 0, this.#delivered);
      this.#host.inbox.deliver({ kind: "caught-up", reader: this.#effect.reader, sequence });
    }
  }

  #reportLost(detail: string): void {
    this.end();
    this.#host.lost();
    this.#host.inbox.deliver({ kind: "reader-lost", reader: this.#effect.reader, detail });
  }

  /**
   * Handles a denied reader: notifies the actor once, and retries. The service reports itself as
   * not ready until the server accepts the reader.
   */
  #handleDenied(error: unknown): void {
    const detail = messageOf(error);
    const known = this.#problem !== undefined;
    this.#problem = `following ${this.#stream}: ${detail}`;
    this.#scheduleRestart(DENIED_RETRY_MS);
    if (!known) {
      this.#host.inbox.deliver({
        kind: "failed",
        tag: this.#effect.reader,
        effect: "follow",
        code: isDenied(error) ? "denied" : "unavailable",
        detail,
      });
    }
  }

  #deleteConsumer(): void {
    if (this.#state.kind === "following") this.#state.consumer.delete();
  }
}

function deliverPolicyFor(from: FollowEffect["from"]): Partial<ConsumerConfig> {
  if (typeof from === "object") {
    // A time limit that is meant as "forever" can give a start that neither Date nor NATS can hold.
    const start = new Date(Math.max(0, from.sinceUnixMs)).toISOString();
    return { deliver_policy: DeliverPolicy.StartTime, opt_start_time: start };
  }
  const isLast = from === "last-per-subject";
  return { deliver_policy: isLast ? DeliverPolicy.LastPerSubject : DeliverPolicy.All };
}
