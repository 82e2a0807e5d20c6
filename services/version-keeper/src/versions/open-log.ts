import {
  EffectFailed,
  readAt,
  readLast,
  type StoredRecord,
  streamState,
  type Task,
  waitForSignal,
} from "@ringwall/actor";
import {
  type CompleteCheckpoint,
  HEADER,
  readBatch,
  readVersionRecord,
  sameInputs,
} from "@ringwall/streams";
import type { Inputs } from "@ringwall/wire";
import type { KeeperContext, KeeperLogs } from "../context.ts";
import type { KeeperLog } from "./keeper-log.ts";

/** Raised when a record of the log has been read. */
export const VERSION_SIGNAL = "version";

/** The last record of the log, according to the stream leader. */
export interface LogEnd {
  /** The record's sequence, or 0 if the log is empty. */
  readonly sequence: number;
  /** The record's epoch, or 0 if the log is empty or the record is unreadable. */
  readonly epoch: bigint;
  /** The record's inputs, if it is readable and has any. */
  readonly inputs: Inputs | undefined;
  /** The id of the write that stored the record, or empty if there is none. */
  readonly write: string;
}

/**
 * Waits until this instance has read all of the leader's records, and returns the
 * log's end. Throws EffectFailed if the reader does not catch up in time.
 */
export function* catchUpVersions(context: KeeperContext, log: KeeperLog): Task<LogEnd> {
  const { names, options } = context;
  const subject = names.versions;
  for (;;) {
    const { seen } = log;
    const end = endOf(yield* readLast("VERSIONS", subject));
    while (log.seen < end.sequence) {
      if (!(yield* waitForSignal(VERSION_SIGNAL, options.catchUpMs))) {
        const detail = `this instance has read ${subject} up to ${log.seen}, the leader has ${end.sequence}`;
        throw new EffectFailed("follow", "timeout", detail);
      }
    }
    // A rolled-back log may have different records at the same sequences, and the last may be a
    // stray from any epoch. Give the reader time to detect that.
    if (seen <= end.sequence && end.epoch <= log.epoch) return end;
    if (!(yield* waitForSignal(VERSION_SIGNAL, options.catchUpMs))) return end;
  }
}

function endOf(record: StoredRecord | undefined): LogEnd {
  // The reader already counts and logs unreadable records.
  const value = record === undefined ? undefined : readVersionRecord(record)?.value;
  return {
    sequence: record?.sequence ?? 0,
    write: record?.headers[HEADER.write] ?? "",
    epoch: value?.epoch ?? 0n,
    inputs: value?.inputs,
  };
}

/** The log position that the newest checkpoint covers. */
export type CoveredPosition = Pick<CompleteCheckpoint, "epoch" | "coveredSequence" | "inputs">;

/**
 * Returns why the newest checkpoint does not match the log, or undefined if it matches
 * or there is none. A keeper that had not yet noticed a rollback of the log may have written it,
 * and a reader that started from it would load heads that the log lacks. Throws EffectFailed.
 */
export function* findCheckpointMismatch(
  context: KeeperContext,
  log: KeeperLog,
  newest: () => CoveredPosition | undefined,
): Task<string | undefined> {
  const checkpoint = newest();
  // A checkpoint from an earlier epoch is never used.
  if (checkpoint === undefined || checkpoint.epoch < log.epoch) return undefined;
  const { epoch, coveredSequence, inputs } = checkpoint;
  const record = yield* readAt("VERSIONS", coveredSequence);
  // The newest checkpoint's last record is never trimmed. If the checkpoint was superseded during
  // the read, its record may have been.
  if (newest() !== checkpoint || checkpoint.epoch < log.epoch) return undefined;
  return record?.subject === context.names.versions && isEndOf(record, epoch, inputs)
    ? undefined
    : `a checkpoint covers epoch ${epoch} up to sequence ${coveredSequence}, which the log does not have`;
}

function isEndOf(record: StoredRecord, epoch: bigint, inputs: Inputs | undefined): boolean {
  const value = readVersionRecord(record)?.value;
  return value?.epoch === epoch && sameInputs(value.inputs, inputs);
}

/** Returns why the log needs a new epoch, or undefined if the current one can continue. */
export function epochReason(log: KeeperLog, end: LogEnd): string | undefined {
  if (log.suspicion !== undefined) return log.suspicion;
  if (log.epoch < end.epoch) {
    return `the start of epoch ${end.epoch} is missing from both the policy version log and its checkpoints`;
  }
  if (log.epoch === 0n) return "no policy versions are stored yet";
  if (log.isEpochOpen) return "the previous restart of the policy version log was interrupted";
  if (end.sequence !== log.lastSequence) {
    return `the policy version log ends at sequence ${end.sequence}, the last one known is ${log.lastSequence}`;
  }
  return end.epoch !== log.epoch || sameInputs(end.inputs, log.inputs)
    ? undefined
    : `VERSIONS record ${end.sequence} has changed since it was read`;
}

/**
 * True if nothing shows that policy versions were lost, although the log has no epoch. VERSIONS is
 * created before the first commit, and only a loss makes an operator accept a state.
 */
export function isFirstEpoch({ config, reader }: KeeperLogs): boolean {
  const former = [...(reader.former?.logs.values() ?? [])];
  if (former.length > 0) return former.every((log) => !log.suspicion && log.unreadEpoch === 0n);
  const { commits, generation, firstCommitUnixMs = 0 } = config.log;
  const { createdUnixNs = 0n, firstSequence = 0 } = reader.streamAtStart ?? {};
  const wasAccepted = commits[0]?.sequence !== 1 || commits[0].generation !== generation;
  const wasRecreated = Number(createdUnixNs / 1_000_000n) > firstCommitUnixMs;
  const wasPurged = firstSequence > 1;
  return !wasAccepted && !wasRecreated && !wasPurged;
}

/** Where to read RENDERED from. */
interface RenderedStart {
  readonly createdUnixNs: bigint;
  /** First sequence to read. */
  readonly from: number;
  /** True if the first batch accepted must be a full one. */
  readonly needsFull: boolean;
}

/**
 * Finds where to resume reading RENDERED. The oldest batches are dropped first,
 * so if the batch at the known position still exists, the next one does too. Its inputs must also
 * match: a stream that was rolled back and grew again has a different batch there, which would lead
 * to different heads.
 */
export function* renderedStart(context: KeeperContext, log: KeeperLog): Task<RenderedStart> {
  const { createdUnixNs, lastSequence } = yield* streamState("RENDERED");
  const subject = context.names.rendered;
  const known = Number(log.rendered?.sequence);
  if (log.rendered?.streamCreatedUnixNs === createdUnixNs && known <= lastSequence) {
    const there = yield* readAt("RENDERED", known);
    if (there?.subject === subject && isOfInputs(there, log.inputs)) {
      return { createdUnixNs, from: known + 1, needsFull: false };
    }
  }
  const last = yield* readLast("RENDERED", subject);
  return { createdUnixNs, from: last?.sequence ?? 1, needsFull: true };
}

function isOfInputs(record: StoredRecord, inputs: Inputs | undefined): boolean {
  const batch = readBatch(record);
  return batch?.inputs !== undefined && sameInputs(batch.inputs, inputs);
}
