import { RingwallError } from "@ringwall/basics";

/** Stable error codes of API operations. */
type ApiCode =
  | "held"
  | "not_found"
  | "invalid"
  | "conflict"
  | "too_large"
  | "unavailable"
  | "wrong_environment"
  | "refused"
  | "denied"
  | "unsigned"
  | "stale-request";

/** Thrown by an operation's handler to send the caller an error response. */
export class ApiFailure extends RingwallError<ApiCode> {
  override readonly name = "ApiFailure";
}
