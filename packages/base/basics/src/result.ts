/** The outcome of a step whose failure is ordinary, and is reported instead of thrown. */
export type Result<T = void> = Success<T> | Failure;

export interface Success<T> {
  readonly ok: true;
  readonly value: T;
}

export interface Failure {
  readonly ok: false;
  /** Why the step failed, in words for a user or a log. */
  readonly reason: string;
}

/** The success of a step that has no value. */
export const DONE: Success<void> = { ok: true, value: undefined };

export function success<T>(value: T): Success<T> {
  return { ok: true, value };
}

export function failure(reason: string): Failure {
  return { ok: false, reason };
}

/** Returns the value of a success. Throws the reason of a failure. */
export function unwrap<T>(result: Result<T>): T {
  if (result.ok) return result.value;
  throw new Error(result.reason);
}
