import { RingwallError, type RingwallErrorOptions } from "./ringwall-error.ts";
import { messageOf } from "./thrown.ts";

/** The agent's error codes. */
export type AgentErrorCode =
  /** The state directory can't be written. */
  | "store-unwritable"
  /** Another agent uses the state directory or the ruleset. */
  | "store-in-use"
  /** The enforcement backend can't work on this host: nft or permission is missing. */
  | "backend-unavailable"
  /** A policy can't be expressed as a ruleset. */
  | "policy-not-expressible"
  /** A fleet file (`--estate`) is malformed. */
  | "estate-invalid"
  /** An annotations file is malformed. */
  | "annotations-invalid"
  /** An option has a value that is not allowed. */
  | "option-invalid";

/** An agent error. `code` is stable, and the message says what to do. */
export class AgentError extends RingwallError<AgentErrorCode> {
  override readonly name = "AgentError";
  /** True if the process lacks the privileges for the operation. */
  readonly isPermissionDenied: boolean;

  constructor(
    code: AgentErrorCode,
    message: string,
    options?: RingwallErrorOptions & { readonly isPermissionDenied?: boolean },
  ) {
    super(code, message, options);
    this.isPermissionDenied = options?.isPermissionDenied ?? false;
  }

  /** Wraps any thrown value in an AgentError. An AgentError is returned unchanged. */
  static from(thrown: unknown, code: AgentErrorCode): AgentError {
    if (thrown instanceof AgentError) return thrown;
    return new AgentError(code, messageOf(thrown), { cause: thrown });
  }
}
