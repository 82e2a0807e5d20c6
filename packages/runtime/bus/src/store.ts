// The entry point for backup and restore, which work on whole streams without a service.
export { ensureTopology } from "./apply-topology.ts";
export { type Bus, isServerAtLeast } from "./connect.ts";
export { headerLines } from "./driver/headers.ts";
export { leaderInfo } from "./driver/leader.ts";
export { Readers } from "./driver/readers.ts";
export { isDenied, isStreamNotFound } from "./errors.ts";
export { creationTime, restoreStream } from "./restore-stream.ts";
