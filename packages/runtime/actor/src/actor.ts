import { Chain, type ChainHost } from "./chain.ts";
import type { Clock } from "./clock.ts";
import type { Driver, Inbox } from "./driver.ts";
import type { Effect, TimerEffect } from "./effect.ts";
import { Mailbox } from "./mailbox.ts";
import type { Message } from "./message.ts";
import type { Reducer, StepClock } from "./reducer.ts";
import { isUrgent } from "./urgent.ts";

/** High-water mark of the mailbox, in messages. Stream readers pause when it is reached. */
export const MAILBOX_HIGH_WATER_MARK = 4096;

/** High-water mark of the mailbox, in payload bytes. Stream readers pause when it is reached. */
export const MAILBOX_HIGH_WATER_BYTES = 32 * 1024 * 1024;

/** Mailbox depth at which core NATS messages are dropped and counted. */
export const MAILBOX_LIMIT = 262_144;

/** An actor's dependencies. */
export interface ActorDeps {
  readonly reducer: Reducer;
  readonly driver: Driver;
  readonly clock: Clock;
  /** Called when a message arrives in an empty mailbox. */
  readonly wake?: () => void;
}

/**
 * A reducer with its mailbox and its running chains of effects. It does not schedule itself:
 * `stepOnce` processes one message, so `runActor` or a simulator controls the timing.
 */
export class Actor implements Inbox {
  readonly #deps: ActorDeps;
  readonly #mailbox = new Mailbox();
  readonly #urgent = new Mailbox();
  readonly #timers = new Map<string, () => void>();
  readonly #waiting: (() => void)[] = [];
  /** The callbacks shared by all of this actor's chains. */
  readonly #host: ChainHost;
  readonly #random: () => number;
  #chains = 0;
  #dropped = 0;
  #lastMonotonicMs = 0;
  #closed = false;

  constructor(deps: ActorDeps) {
    this.#deps = deps;
    this.#host = this.#createChainHost();
    this.#random = () => deps.clock.random();
    deps.driver.attach(this);
  }

  /** Number of messages in the mailbox. */
  get depth(): number {
    return this.#mailbox.depth + this.#urgent.depth;
  }

  /** Number of chains that are waiting for an effect to complete. */
  get chains(): number {
    return this.#chains;
  }

  /** Number of core NATS messages dropped because the mailbox was at its limit. */
  get dropped(): number {
    return this.#dropped;
  }

  /** True while the mailbox is at or above a high-water mark. */
  get full(): boolean {
    return (
      this.#mailbox.depth >= MAILBOX_HIGH_WATER_MARK ||
      this.#mailbox.bytes >= MAILBOX_HIGH_WATER_BYTES
    );
  }

  /** Calls `call` once, as soon as the mailbox is below its high-water marks. */
  whenRoom(call: () => void): void {
    if (this.full) {
      this.#waiting.push(call);
    } else {
      call();
    }
  }

  /** Puts a message at the end of the mailbox, or behind the other urgent ones if it is urgent. */
  deliver(message: Message): void {
    if (this.#closed) return;
    if (message.kind === "delivery" && this.depth >= MAILBOX_LIMIT) {
      this.#dropped += 1;
      return;
    }
    (isUrgent(message) ? this.#urgent : this.#mailbox).push(message);
    if (this.depth === 1) this.#deps.wake?.();
  }

  /**
   * Passes the next message to the reducer. Returns the message's kind, or undefined if the
   * mailbox is empty. The reducer's exceptions propagate.
   */
  stepOnce(): Message["kind"] | undefined {
    const message = this.#takeNext();
    if (message === undefined) return undefined;
    this.#startChain(this.#deps.reducer.step(message, this.#readClock()));
    while (this.#waiting.length > 0 && !this.full) this.#waiting.shift()?.();
    return message.kind;
  }

  /**
   * Terminates the actor: discards queued messages, cancels all timers and ignores later messages.
   */
  close(): void {
    this.#closed = true;
    for (const cancel of this.#timers.values()) cancel();
    this.#timers.clear();
    while (this.#takeNext() !== undefined) {
      // Drain the mailbox so that its messages can be garbage-collected.
    }
  }

  #takeNext(): Message | undefined {
    return this.#urgent.takeOldest() ?? this.#mailbox.takeOldest();
  }

  #readClock(): StepClock {
    const { clock } = this.#deps;
    const monotonicMs = clock.monotonicMs();
    if (monotonicMs < this.#lastMonotonicMs) {
      throw new Error(`monotonic clock went back from ${this.#lastMonotonicMs} to ${monotonicMs}`);
    }
    this.#lastMonotonicMs = monotonicMs;
    return { wallMs: clock.wallMs(), monotonicMs, random: this.#random };
  }

  #startChain(effects: readonly Effect[]): void {
    if (effects.length === 0) return;
    this.#chains += 1;
    new Chain(this.#host, effects).run();
  }

  #createChainHost(): ChainHost {
    return {
      perform: (effect, done) => {
        if (!this.#closed) this.#deps.driver.perform(effect, done);
      },
      deliver: (message) => this.deliver(message),
      timer: (effect) => this.#setTimer(effect),
      cancelTimer: (effect) => this.#cancelTimer(effect.id),
      fork: (forked) => this.#startChain(forked),
      ended: () => {
        this.#chains -= 1;
      },
    };
  }

  #setTimer(effect: TimerEffect): void {
    this.#cancelTimer(effect.id);
    if (this.#closed) return;
    const { clock } = this.#deps;
    const fire = () => {
      this.#timers.delete(effect.id);
      this.deliver({ kind: "timer", id: effect.id });
    };
    const cancel = effect.isPeriodic && clock.afterTick?.(effect.delayMs, fire);
    this.#timers.set(effect.id, cancel ?? clock.after(effect.delayMs, fire));
  }

  #cancelTimer(id: string): void {
    this.#timers.get(id)?.();
    this.#timers.delete(id);
  }
}
