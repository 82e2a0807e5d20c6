import { RingwallError } from "@ringwall/basics";

/** Why a key, token or certificate can't be used. */
export type KeysErrorCode = "invalid-key" | "invalid-token" | "invalid-folder" | "expired";

/** The error thrown by this package. It never contains a seed. */
export class KeysError extends RingwallError<KeysErrorCode> {
  override readonly name = "KeysError";
}
