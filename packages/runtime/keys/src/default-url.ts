// A separate entry point, so that `ringwall --help` does not load the rest of this package.

/** The server to connect to when neither a flag nor a context names one. */
export const DEFAULT_NATS_URL = "nats://127.0.0.1:4222";
