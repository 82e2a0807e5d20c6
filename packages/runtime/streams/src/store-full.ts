import type { ApiError } from "@ringwall/wire";

/**
 * Starts the reason for a write that lacks room. Callers retry on the error code `unavailable`, so
 * the code stays, and clients recognize the cause by this text.
 */
export const STORE_FULL = "the store is full";

/** True if a service of any release refused a write for lack of room. */
export function isStoreFullError({ code, message }: Pick<ApiError, "code" | "message">): boolean {
  return code === "unavailable" && message.includes(STORE_FULL);
}
