export { Archive } from "./archive/archive.ts";
export type { ArchiveSummary } from "./archive/format.ts";
export { backUp, isDirectory } from "./capture/back-up.ts";
export type { Job } from "./job.ts";
export { repeatDaily } from "./keep/daily.ts";
export { KEPT_DAYS, KEPT_NEWEST } from "./keep/dated-files.ts";
export { recordBackup } from "./keep/record-backup.ts";
export { type PendingState, readPendingState } from "./pending-state.ts";
export { restore } from "./restore/restore.ts";
