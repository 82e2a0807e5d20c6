/**
 * Stable error codes.
 * - `base-mismatch`: the delta does not start at the version of the base
 * - `unknown-rule`: a peer change names a rule that the policy does not have
 * - `unknown-route`: an endpoint change names a route or split that the policy does not have
 * - `malformed-change`: a change has no variant that this build knows, or an invalid ordered rule
 * - `malformed-policy`: a number is out of range for its wire type, or an ordered rule is invalid
 * - `malformed-bytes`: the bytes do not decode as the expected message
 * - `missing-content`: a content object that a manifest refers to was not found
 * - `corrupt-content`: a content object does not match its digest or is not canonical
 * - `provenance`: a rule id does not have the format of `ruleId`
 */
export type RenderedErrorCode =
  | "base-mismatch"
  | "unknown-rule"
  | "unknown-route"
  | "malformed-change"
  | "malformed-policy"
  | "malformed-bytes"
  | "missing-content"
  | "corrupt-content"
  | "provenance";

/** The only error that this package throws. */
export class RenderedError extends Error {
  override readonly name = "RenderedError";
  readonly code: RenderedErrorCode;

  constructor(code: RenderedErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
