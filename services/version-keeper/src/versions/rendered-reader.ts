import type { Context, StoredRecord } from "@ringwall/actor";

/** Receives the batches of one partition. */
export interface BatchListener {
  readonly record: (record: StoredRecord) => void;
  /** Called if RENDERED was recreated or rolled back. No record follows. */
  readonly lost: () => void;
}

interface Subscription {
  readonly subject: string;
  readonly listener: BatchListener;
  /** The listener has all its records up to this sequence. */
  position: number;
}

/** The consumer that follows the end of the whole stream. */
interface Tail {
  readonly stop: () => void;
  /** The consumer delivers the records after this sequence. Infinity until that is known. */
  start: number;
  position: number;
  /** The last sequence that it has delivered for each subject. */
  readonly last: Map<string, number>;
}

/**
 * Reads RENDERED for all owned partitions. A consumer for each would cost 64 heartbeats a second, and
 * would deliver a wide change in 64 pieces. So a partition has its own consumer only until it has
 * caught up with one that all partitions share.
 */
export class RenderedReader {
  readonly #tasks: Context;
  readonly #subscriptions = new Map<string, Subscription>();
  /** The subscriptions that have their own consumer, each with the function that stops it. */
  readonly #catchingUp = new Map<Subscription, () => void>();
  #tail: Tail | undefined;

  constructor(tasks: Context) {
    this.#tasks = tasks;
  }

  /** Delivers a subject's records from sequence `from` on, in order and once. Returns `stop`. */
  follow(subject: string, from: number, listener: BatchListener): () => void {
    this.#tail ??= this.#followTail();
    const subscription = { subject, listener, position: from - 1 };
    this.#subscriptions.set(subject, subscription);
    const reach = (sequence: number): void => {
      subscription.position = Math.max(subscription.position, sequence);
      this.#joinTail(subscription);
    };
    const stop = this.#tasks.follow(
      { stream: "RENDERED", filters: [subject], from },
      {
        record: (record) => {
          listener.record(record);
          reach(record.sequence);
        },
        caughtUp: reach,
        lost: () => this.#loseAll(),
      },
    );
    this.#catchingUp.set(subscription, stop);
    return () => this.#end(subscription);
  }

  #followTail(): Tail {
    const reach = (sequence: number): void => {
      tail.start = Math.min(tail.start, sequence);
      tail.position = Math.max(tail.position, sequence);
      for (const subscription of this.#catchingUp.keys()) this.#joinTail(subscription);
    };
    const stop = this.#tasks.follow(
      { stream: "RENDERED", from: "new" },
      {
        record: (record) => {
          tail.last.set(record.subject, record.sequence);
          const subscription = this.#subscriptions.get(record.subject);
          if (subscription && !this.#catchingUp.has(subscription))
            subscription.listener.record(record);
          reach(record.sequence);
        },
        caughtUp: reach,
        lost: () => this.#loseAll(),
      },
    );
    const tail: Tail = { stop, start: Number.POSITIVE_INFINITY, position: 0, last: new Map() };
    return tail;
  }

  /** Moves a subscription to the tail if that neither skips nor repeats a record. */
  #joinTail(subscription: Subscription): void {
    // A consumer recognizes a rollback by the records that it has delivered.
    if (this.#tail === undefined || this.#tail.last.size === 0) return;
    const { start, position, last } = this.#tail;
    const needed = last.get(subscription.subject) ?? start;
    if (needed <= subscription.position && subscription.position <= position) {
      this.#stopOwnConsumer(subscription);
    }
  }

  #stopOwnConsumer(subscription: Subscription): void {
    this.#catchingUp.get(subscription)?.();
    this.#catchingUp.delete(subscription);
  }

  #end(subscription: Subscription): void {
    if (this.#subscriptions.get(subscription.subject) !== subscription) return;
    this.#subscriptions.delete(subscription.subject);
    this.#stopOwnConsumer(subscription);
    if (this.#subscriptions.size > 0) return;
    this.#tail?.stop();
    this.#tail = undefined;
  }

  #loseAll(): void {
    const all = [...this.#subscriptions.values()];
    // End them all first, because a listener may subscribe again at once.
    for (const subscription of all) this.#end(subscription);
    for (const { listener } of all) listener.lost();
  }
}
