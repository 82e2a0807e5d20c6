/** What an error can carry besides its code and message. */
export interface RingwallErrorOptions {
  /** A one-line suggestion for what to do next. */
  readonly hint?: string | undefined;
  /** The thrown value that led to this error. */
  readonly cause?: unknown;
}

/**
 * An expected failure, whose message is written for the user. Anything else that is thrown is a bug.
 * A subclass names its set of codes, so that a caller can catch the failures of one layer.
 */
export class RingwallError<Code extends string = string> extends Error {
  override readonly name: string = "RingwallError";
  readonly code: Code;
  readonly hint: string | undefined;

  constructor(code: Code, message: string, { hint, cause }: RingwallErrorOptions = {}) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
    this.hint = hint;
  }
}
