export { Archive } from "./archive/archive.ts";
export type { ArchiveSummary } from "./archive/format.ts";
export { backUp } from "./capture/back-up.ts";
export type { Job } from "./job.ts";
export { type PendingState, readPendingState } from "./pending-state.ts";
export { restore } from "./restore/restore.ts";
