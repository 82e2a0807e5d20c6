import type { FollowEffect, SpanEffect } from "../effect.ts";
import type { Message, StoredRecord } from "../message.ts";
import type { StepClock } from "../reducer.ts";
import type { Outbox } from "./outbox.ts";
import { pause, pauseUntilTick, type Task } from "./task.ts";
import { Tasks } from "./tasks.ts";

/** Delay before a recreated or rolled-back stream is read again. */
const REFOLLOW_DELAY_MS = 500;

/** A received core NATS message. */
export type Delivery = Extract<Message, { readonly kind: "delivery" }>;

/** The stream to follow and the position to start at. Without `filters`, all subjects are read. */
export type FollowOptions = Omit<FollowEffect, "kind" | "reader" | "filters"> &
  Partial<Pick<FollowEffect, "filters">>;

/** Callbacks of a stream reader. */
export interface FollowCallbacks {
  readonly record: (record: StoredRecord) => void;
  /** Called once all records that existed at the start have been delivered, up to this sequence. */
  readonly caughtUp?: (sequence: number) => void;
  /** Called if the stream was recreated or rolled back. The reader has then ended. */
  readonly lost?: (detail: string) => void;
  /** Called if the server denies the reader. The reader keeps retrying until it is ended. */
  readonly refused?: (detail: string) => void;
}

/**
 * The runtime API that a service's components share: they add effects to `out`, start tasks, follow
 * streams and subscribe to subjects. The context generates the ids, and routes each message to its
 * task or callback.
 */
export class Context extends Tasks {
  readonly out: Outbox;
  /** Returns the clock readings and random source of the current step. */
  readonly moment: () => StepClock;
  readonly #name: string;
  readonly #followers = new Map<string, FollowCallbacks>();
  readonly #listeners = new Map<string, (delivery: Delivery) => void>();
  #ids = 0;

  /** `name` prefixes all ids. It must be unique among the contexts of one reducer. */
  constructor(out: Outbox, moment: () => StepClock, name = "task") {
    super(out, name);
    this.out = out;
    this.moment = moment;
    this.#name = name;
  }

  /**
   * Starts reading a stream. Returns a function that ends the reader; no callback runs after that.
   */
  follow({ filters = [], ...what }: FollowOptions, follower: FollowCallbacks): () => void {
    const reader = this.#newId(what.stream);
    this.#followers.set(reader, follower);
    this.out.add({ kind: "follow", reader, filters, ...what });
    return () => this.#unfollow(reader);
  }

  /**
   * Follows a stream indefinitely, restarting the reader after a short delay whenever it is lost.
   * Returns a function that treats the reader as lost, for a caller that has other evidence of that.
   */
  keepFollowing(what: FollowOptions, follower: FollowCallbacks): (detail: string) => void {
    let stop: (() => void) | undefined;
    const open = () => {
      stop = this.follow(what, { ...follower, lost });
    };
    const lost = (detail: string) => {
      stop = undefined;
      const fields = { stream: what.stream, detail };
      this.out.log("warn", "stream was recreated or rolled back; re-reading it", fields);
      this.start(this.#refollow(open));
      // Call this last, because the callback may drop all tasks of this context.
      follower.lost?.(detail);
    };
    open();
    return (detail) => {
      if (stop === undefined) return;
      stop();
      lost(detail);
    };
  }

  *#refollow(open: () => void): Task<void> {
    yield* pause(REFOLLOW_DELAY_MS);
    open();
  }

  /** Calls `call` every `delayMs`, indefinitely. A call can be early, as `pauseUntilTick` says. */
  every(delayMs: number, call: () => void): void {
    this.start(this.#repeat(delayMs, call));
  }

  *#repeat(delayMs: number, call: () => void): Task<never> {
    for (;;) {
      yield* pauseUntilTick(delayMs);
      call();
    }
  }

  /** Records a span that ends now. */
  span(
    name: string,
    work: Pick<SpanEffect, "trace" | "parent" | "links"> & { readonly sinceUnixMs: number },
    attributes: NonNullable<SpanEffect["attributes"]>,
  ): void {
    const { sinceUnixMs: startUnixMs, ...traced } = work;
    const endUnixMs = this.moment().wallMs;
    this.out.add({ kind: "span", name, ...traced, startUnixMs, endUnixMs, attributes });
  }

  /** Subscribes to a subject, optionally in a queue group. Returns a function that unsubscribes. */
  listen(subject: string, onMessage: (delivery: Delivery) => void, queue?: string): () => void {
    const listener = this.#newId(subject);
    this.#listeners.set(listener, onMessage);
    this.out.add({ kind: "listen", listener, subject, queue });
    return () => this.#unlisten(listener);
  }

  /**
   * Routes a message to its task, reader or listener. Returns true if it belongs to this context,
   * even if its recipient has ended.
   */
  override handleMessage(message: Message): boolean {
    switch (message.kind) {
      case "record":
        this.#followers.get(message.reader)?.record(message.record);
        return this.#isOwn(message.reader);
      case "caught-up":
        this.#followers.get(message.reader)?.caughtUp?.(message.sequence);
        return this.#isOwn(message.reader);
      case "reader-lost": {
        const follower = this.#followers.get(message.reader);
        this.#followers.delete(message.reader);
        follower?.lost?.(message.detail);
        return this.#isOwn(message.reader);
      }
      case "delivery":
        this.#listeners.get(message.listener)?.(message);
        return this.#isOwn(message.listener);
      case "failed":
        this.#followers.get(message.tag)?.refused?.(message.detail);
        return super.handleMessage(message);
      default:
        return super.handleMessage(message);
    }
  }

  /** Drops all tasks, and ends all readers and listeners. */
  override dropAll(): void {
    super.dropAll();
    for (const reader of this.#followers.keys()) this.#unfollow(reader);
    for (const listener of this.#listeners.keys()) this.#unlisten(listener);
  }

  #unfollow(reader: string): void {
    if (this.#followers.delete(reader)) this.out.add({ kind: "unfollow", reader });
  }

  #unlisten(listener: string): void {
    if (this.#listeners.delete(listener)) this.out.add({ kind: "unlisten", listener });
  }

  /** Creates an id. It includes the stream or subject, because failures are reported by id. */
  #newId(what: string): string {
    this.#ids += 1;
    return `${this.#name}:${this.#ids}:${what}`;
  }

  #isOwn(id: string): boolean {
    return id.startsWith(`${this.#name}:`);
  }
}
