export { append, type Write } from "./append.ts";
export {
  changeListBytes,
  commitId,
  readChangeList,
  storedChange,
  storedFile,
} from "./config/commit-codec.ts";
export { type CommitEntry, ConfigLog, type WaitingEntry } from "./config/config-log.ts";
export { CONFIG_SIGNAL, ConfigReader } from "./config/config-reader.ts";
export * from "./config/live-tree.ts";
export { type BlobReading, readBlob } from "./config/read-blob.ts";
export { type Restoring, restoring } from "./config/restoring.ts";
export type { LogContext } from "./context.ts";
export { firstIndex } from "./first-index.ts";
export { HEADER, purgeHeaders } from "./headers.ts";
export { commitName, isBelow, isLaterCommit, type PlaceInCommits, sameInputs } from "./inputs.ts";
export { keptInputs, keptText } from "./kept.ts";
export { ALL_PARTITIONS, DEFAULT_PREFIX, type Names, names, PARTITIONS } from "./names.ts";
export { PART_BYTES, partCount, readObject, splitObject } from "./objects.ts";
export { partitionOf } from "./partition.ts";
export { Recent } from "./recent.ts";
export * from "./records.ts";
export { registryKey } from "./registry/registry-key.ts";
export { isRemoval, readOwner, readWorkload } from "./registry/registry-values.ts";
export { CLOCK_MS, TakeOvers } from "./registry/take-overs.ts";
export { BatchParts, type WholeBatch } from "./rendered/batch-parts.ts";
export { type BatchContent, encodeBatch } from "./rendered/render-batches.ts";
export { UnchangedLog } from "./rendered/unchanged.ts";
export * from "./streams.ts";
export {
  Checkpoints,
  type PartitionSnapshot,
  type WholeCheckpoint,
} from "./versions/checkpoints.ts";
export { configCheckpointBytes } from "./versions/config-checkpoint.ts";
export { PartitionLog, type StoredPlace, type VersionChange } from "./versions/partition-log.ts";
export { type TakenVersion, VersionLog } from "./versions/version-log.ts";
export { checkpointParts } from "./versions/version-parts.ts";
export { VersionReader } from "./versions/version-reader.ts";
export {
  type Advance,
  type Advances,
  batchRecords,
  epochRecords,
  type HeadState,
  recordBytes,
  storedHead,
} from "./versions/version-records.ts";
