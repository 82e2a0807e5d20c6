// The entry point for backup and restore, which work on whole streams without a service.

export { type Bus, isServerAtLeast } from "./connection/connect.ts";
export { headerLines } from "./driver/headers.ts";
export { leaderInfo } from "./driver/leader.ts";
export { Readers } from "./driver/readers.ts";
export { isDenied, isStreamNotFound } from "./errors.ts";
export { ensureTopology } from "./store/apply-topology.ts";
export { chooseReplicas } from "./store/replicas.ts";
export { creationTime, restoreStream } from "./store/restore-stream.ts";
