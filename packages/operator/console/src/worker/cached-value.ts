import { messageOf, OperatorError } from "@ringwall/basics";
import { ExplainError, FleetTooLargeError } from "@ringwall/client";
import type { Problem } from "../shared/queries.ts";

/** Grace period before an unreachable service is reported. It is longer than a service restart. */
const GRACE_PERIOD_MS = 2_500;

/** A cached value from the control plane, with the error that prevents refreshing it, if any. */
export class CachedValue<Value> {
  #value: Value | undefined;
  #problem: Problem | undefined;
  #failingSinceMs = 0;
  #stamp = 0;
  readonly #changed: () => void;

  constructor(changed: () => void) {
    this.#changed = changed;
  }

  /** The last value received. It is kept while the service is unreachable. */
  get value(): Value | undefined {
    return this.#value;
  }

  /** Why the value cannot be refreshed. Undefined if there is no problem. */
  get problem(): Problem | undefined {
    return this.#problem;
  }

  /** A counter that increases whenever the value or the problem changes. */
  get stamp(): number {
    return this.#stamp;
  }

  /** Throws DataUnavailableError if there is no value, and a reason for that. */
  throwIfUnread(): void {
    if (this.#value === undefined && this.#problem !== undefined)
      throw new DataUnavailableError(this.#problem);
  }

  /** Stores a value. Pass `isNews = false` for an unchanged value, to keep derived caches valid. */
  set(value: Value, isNews = true): void {
    const isKnown = this.#value !== undefined && this.#problem === undefined;
    this.#value = value;
    this.#problem = undefined;
    this.#failingSinceMs = 0;
    if (isNews || !isKnown) this.#touch();
  }

  fail(error: unknown): void {
    const problem = problemOf(error);
    const now = Date.now();
    this.#failingSinceMs ||= now;
    if (problem.kind === "unavailable" && now - this.#failingSinceMs < GRACE_PERIOD_MS) return;
    if (problem.message === this.#problem?.message) return;
    this.#problem = problem;
    this.#touch();
  }

  /** Clears an "unreachable" problem and restarts the grace period. */
  resetGracePeriod(): void {
    this.#failingSinceMs = 0;
    if (this.#problem?.kind !== "unavailable") return;
    this.#problem = undefined;
    this.#touch();
  }

  #touch(): void {
    this.#stamp += 1;
    this.#changed();
  }
}

/** Thrown when a query cannot be answered because data that it needs is unavailable. */
export class DataUnavailableError extends Error {
  readonly problem: Problem;

  constructor(problem: Problem) {
    super(problem.message);
    this.problem = problem;
  }
}

/** Converts an error to the `Problem` that the page displays. */
export function problemOf(error: unknown): Problem {
  if (error instanceof DataUnavailableError) return error.problem;
  if (error instanceof FleetTooLargeError) {
    return { kind: "too-large", message: error.message, hint: "narrow it with a filter" };
  }
  if (error instanceof ExplainError) return { kind: "wrong", message: error.message, hint: "" };
  if (!(error instanceof OperatorError)) {
    return { kind: "wrong", message: messageOf(error), hint: "" };
  }
  const { code, message, details } = error;
  const kind = code === "denied" ? "denied" : code === "transport" ? "unavailable" : "wrong";
  const { hint = "", reason } = details;
  return { kind, message, hint, ...(reason !== undefined && { reason }) };
}

/** Returns an error's text for the caption of the input field that caused it. */
export function fieldProblemOf(error: unknown): string {
  const { reason, message } = problemOf(error);
  return reason ?? message;
}
