import type { AgainEffect, CancelTimerEffect, Effect, ForkEffect, TimerEffect } from "./effect.ts";
import type { FailureCode, Message } from "./message.ts";

/** The effects that a driver performs. The actor runtime handles the others itself. */
export type DriverEffect = Exclude<
  Effect,
  ForkEffect | AgainEffect | TimerEffect | CancelTimerEffect
>;

/** An effect's result: success, with an answer message if the effect has one, or failure. */
export type Outcome =
  | { readonly ok: true; readonly message?: Message }
  | {
      readonly ok: false;
      readonly code: FailureCode;
      readonly detail: string;
      /** Set if a write was refused by a storage limit that all streams share. */
      readonly isStoreLimit?: true;
    };

/** Where a driver puts unsolicited messages: stream records, core NATS messages and reconnects. */
export interface Inbox {
  deliver(message: Message): void;
  /** True while the mailbox is at or above a high-water mark. Stream readers must then pause. */
  readonly full: boolean;
  /** Calls `call` once, as soon as the mailbox is below its high-water marks. */
  whenRoom(call: () => void): void;
}

/** Performs effects: on NATS, or in memory for simulation. */
export interface Driver {
  /** Called once before the first effect. */
  attach(inbox: Inbox): void;
  /** Performs one effect and calls `done` exactly once, synchronously or later. */
  perform(effect: DriverEffect, done: (outcome: Outcome) => void): void;
  /** Stops delivering records and core NATS messages. Effects in progress still complete. */
  quiesce(): void;
}

/** The successful outcome of an effect that has no answer message. */
export const DONE: Outcome = { ok: true };

/** Builds a failed outcome. */
export function failure(code: FailureCode, detail: string): Outcome {
  return { ok: false, code, detail };
}
