/**
 * Starts the reason for a write that lacks room. Callers retry on the error code `unavailable`, so
 * the code stays, and clients recognize the cause by this text.
 */
export const STORE_FULL = "the store is full";
