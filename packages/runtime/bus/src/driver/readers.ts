import { afterTick, type FollowEffect, type Inbox, StallTracker } from "@ringwall/actor";
import type { Bus } from "../connection/connect.ts";
import { OrderedReader } from "./reader.ts";

const CHECK_INTERVAL_MS = 500;
/** The interval while all consumers are quiet. Every second check probes them. */
const QUIET_CHECK_INTERVAL_MS = 1000;

/** What the owner of the readers is told besides their messages. */
interface ReaderEvents {
  /** A reader's stream was deleted, recreated or rolled back. */
  readonly lost?: (() => void) | undefined;
  /** A server has skipped a record of CONFIG. */
  readonly skipped?: (server: string, sequence: number) => void;
}

/** Manages one actor's ordered readers. */
export class Readers {
  readonly #bus: Bus;
  readonly #inbox: Inbox;
  readonly #consumerPrefix: string;
  readonly #events: ReaderEvents;
  readonly #readers = new Map<string, OrderedReader>();
  readonly #stalls = new StallTracker(CHECK_INTERVAL_MS);
  #cancelCheck: () => void;
  #checks = 0;
  #consumers = 0;

  /** `owner` (service and instance) becomes part of each consumer's name. */
  constructor(bus: Bus, inbox: Inbox, owner: string, events: ReaderEvents = {}) {
    this.#bus = bus;
    this.#events = events;
    this.#inbox = inbox;
    this.#consumerPrefix = `${bus.names.prefix}-${owner}`.replace(/[^A-Za-z0-9_-]/g, "_");
    this.#cancelCheck = this.#scheduleCheck();
  }

  /** The distinct error messages of the readers that the server denies. */
  get problems(): readonly string[] {
    const all = [...this.#readers.values()].flatMap(({ problem }) => problem ?? []);
    return [...new Set(all)];
  }

  /** Starts a reader, replacing any with the same id. It delivers to the actor by default. */
  follow(effect: FollowEffect, inbox: Inbox = this.#inbox): void {
    this.unfollow(effect.reader);
    const reader: OrderedReader = new OrderedReader(this.#bus, effect, {
      inbox,
      consumerName: () => {
        this.#consumers += 1;
        return `${this.#consumerPrefix}-${this.#consumers}`;
      },
      lost: () => {
        if (this.#readers.get(effect.reader) === reader) this.#readers.delete(effect.reader);
        this.#events.lost?.();
      },
      skipped: (server, sequence) => this.#events.skipped?.(server, sequence),
    });
    this.#readers.set(effect.reader, reader);
  }

  /** True if the reader has a quiet consumer, which misses nothing while the connection lasts. */
  isQuiet(id: string): boolean {
    return this.#readers.get(id)?.isQuiet ?? false;
  }

  /** Ends a reader. Ignores unknown ids. */
  unfollow(id: string): void {
    this.#readers.get(id)?.end();
    this.#readers.delete(id);
  }

  /** Makes every reader resume after its last message with a new consumer. */
  restartAll(): void {
    for (const reader of this.#readers.values()) reader.restart();
  }

  /** Ends all readers. */
  close(): void {
    this.#cancelCheck();
    for (const id of [...this.#readers.keys()]) this.unfollow(id);
  }

  #scheduleCheck(): () => void {
    const isQuiet = [...this.#readers.values()].every((reader) => reader.isQuiet);
    const intervalMs = isQuiet ? QUIET_CHECK_INTERVAL_MS : CHECK_INTERVAL_MS;
    this.#stalls.tick(performance.now(), intervalMs);
    return afterTick(intervalMs, () => this.#check());
  }

  #check(): void {
    this.#cancelCheck = this.#scheduleCheck();
    this.#checks += 1;
    const nowMs = performance.now();
    const round = {
      isOverdue: (sinceMs: number, timeoutMs: number) =>
        nowMs - sinceMs > this.#stalls.extend(timeoutMs, nowMs),
      probes: this.#checks % 2 === 0,
    };
    for (const reader of this.#readers.values()) reader.check(round);
  }
}
