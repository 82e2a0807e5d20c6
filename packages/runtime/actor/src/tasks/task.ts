import type { Effect } from "../effect.ts";
import type { Message } from "../message.ts";
import { EffectFailed } from "./effect-failed.ts";

/** A message that answers an effect by its tag. */
export type Answer = Extract<Message, { readonly tag: string }>;

/** The condition that a suspended task is waiting for. */
export type Wait =
  /** The answer to one effect. */
  | { readonly kind: "ask"; readonly effect: (tag: string) => Effect }
  /** The end of a chain of effects, or its first failure. */
  | { readonly kind: "chain"; readonly effects: (tag: string) => readonly Effect[] }
  /** The processing of all messages that are in the mailbox now. */
  | { readonly kind: "slice" }
  /** A delay. */
  | { readonly kind: "pause"; readonly delayMs: number; readonly isPeriodic?: true }
  /** A named signal, or a timeout. */
  | { readonly kind: "signal"; readonly name: string; readonly timeoutMs: number };

/** The value with which a task is resumed. */
export type ResumeValue = Answer | "elapsed" | "signalled";

/**
 * A coroutine that spans several steps. It suspends at each `yield` and resumes in a later step. It
 * runs inside the reducer and does no I/O of its own.
 */
export type Task<Result> = Generator<Wait, Result, ResumeValue>;

/** Performs one effect and returns its answer; throws EffectFailed. */
export function* ask(effect: (tag: string) => Effect): Task<Answer> {
  return unwrapAnswer(yield { kind: "ask", effect });
}

/** Performs effects one after the other; throws EffectFailed at the first that fails. */
export function* chain(effects: (tag: string) => readonly Effect[]): Task<void> {
  unwrapAnswer(yield { kind: "chain", effects });
}

/** Yields, so that the messages already in the mailbox are processed first. */
export function* yieldToMailbox(): Task<void> {
  yield { kind: "slice" };
}

/** Waits for at least `delayMs`. */
export function* pause(delayMs: number): Task<void> {
  yield { kind: "pause", delayMs };
}

/** Waits between two rounds of periodic work: for `periodMs`, or until the process's tick before that. */
export function* pauseUntilTick(periodMs: number): Task<void> {
  yield { kind: "pause", delayMs: periodMs, isPeriodic: true };
}

/** Default timeout of `waitForSignal`, after which the waiting task rechecks its condition. */
const DEFAULT_SIGNAL_TIMEOUT_MS = 60_000;

/** Waits for a signal. Returns false if `timeoutMs` (default: one minute) passes first. */
export function* waitForSignal(name: string, timeoutMs = DEFAULT_SIGNAL_TIMEOUT_MS): Task<boolean> {
  return (yield { kind: "signal", name, timeoutMs }) === "signalled";
}

function unwrapAnswer(resumed: ResumeValue): Answer {
  if (typeof resumed === "string") {
    throw new TypeError(`a task that awaits an answer was resumed with "${resumed}"`);
  }
  if (resumed.kind === "failed") {
    throw new EffectFailed(resumed.effect, resumed.code, resumed.detail);
  }
  return resumed;
}
