import type { StreamState, Task } from "@ringwall/actor";
import type { CompleteCheckpoint, LogSnapshot } from "./checkpoints.ts";
import type { VersionLog } from "./version-log.ts";

/**
 * Restores a log from its newest checkpoint. If that is from a different incarnation of VERSIONS, or
 * covers more than the stream has, the log is suspect until a higher epoch starts.
 */
export function* restoreLog(
  log: VersionLog,
  newest: CompleteCheckpoint & LogSnapshot,
  { createdUnixNs, lastSequence }: StreamState,
): Task<void> {
  // Within an epoch, the state in memory is ahead of the checkpoint. Only a higher epoch wins.
  if (newest.epoch <= log.epoch) return;
  yield* log.restore(newest);
  const covered = newest.coveredSequence;
  if (newest.streamCreatedUnixNs !== createdUnixNs) {
    log.markSuspect("VERSIONS was recreated after the checkpoint");
  } else if (covered > lastSequence) {
    log.markSuspect(`VERSIONS ends at ${lastSequence}, the checkpoint covers ${covered}`);
  }
}
