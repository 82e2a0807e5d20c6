import { readAt, scan, type Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import { compareBytes } from "@ringwall/byte-order";
import { WIDE_SETS_ID } from "@ringwall/rendered";
import { readBatch, readConfigRecord, readVersionRecord } from "@ringwall/streams";
import type { CallResponseInit, Inputs, TraceCommitRequest, VersionBatch } from "@ringwall/wire";
import type { KeeperContext } from "../../context.ts";

/** Maximum workloads per response. */
const MAX_WORKLOADS = 10_000;

interface Step {
  readonly workload: string;
  readonly fromVersion: bigint;
  readonly version: bigint;
}

/** Handles `config.trace`: follows a commit through RENDERED and VERSIONS. */
export function* traceCommit(
  context: KeeperContext,
  { configSequence, after, onlyWeakens }: TraceCommitRequest,
): Task<CallResponseInit<"config.trace">> {
  const record = yield* readAt("CONFIG", Math.max(1, Number(configSequence)));
  const content = record === undefined ? undefined : readConfigRecord(record);
  if (record === undefined || content?.case !== "commit") {
    throw new ApiFailure("not_found", `CONFIG has no commit ${configSequence}`);
  }
  if (onlyWeakens) return { weakens: content.value.weakens };
  const { timeUnixMs } = record;
  const renderedUnixMs = yield* renderedAt(context, configSequence, timeUnixMs);
  const { versionedUnixMs, steps } = yield* versionedAt(context, configSequence, timeUnixMs);
  const workloads = [...steps.values()]
    .filter(({ workload }) => after === "" || compareBytes(workload, after) > 0)
    .sort((a, b) => compareBytes(a.workload, b.workload));
  const { id, author, claimedAuthor, message } = content.value;
  return {
    commitId: id,
    author,
    claimedAuthor,
    message,
    storedUnixMs: BigInt(timeUnixMs),
    renderedUnixMs: BigInt(renderedUnixMs),
    versionedUnixMs: BigInt(versionedUnixMs),
    workloads: workloads.slice(0, MAX_WORKLOADS),
    more: workloads.length > MAX_WORKLOADS,
  };
}

/** Returns when the first batch from this commit or a later one was complete, or 0. */
function* renderedAt(
  { tasks }: KeeperContext,
  sequence: bigint,
  sinceUnixMs: number,
): Task<number> {
  let renderedUnixMs = 0;
  yield* scan(tasks, { stream: "RENDERED", from: { sinceUnixMs } }, (record) => {
    const { inputs, index = 0, count = 1 } = readBatch(record) ?? {};
    if (reaches(inputs, sequence) && index + 1 >= count) renderedUnixMs = record.timeUnixMs;
    return renderedUnixMs > 0;
  });
  return renderedUnixMs;
}

/**
 * Returns the version steps of the first batch from this commit or a later one, and those of the workloads
 * that it has left waiting. The time is 0 until all are known.
 */
function* versionedAt(
  { tasks, names }: KeeperContext,
  sequence: bigint,
  sinceUnixMs: number,
): Task<{ versionedUnixMs: number; steps: Map<string, Step> }> {
  const steps = new Map<string, Step>();
  const waiting = new Set<string>();
  /** The subjects whose first such batch has been read. */
  const read = new Set<string>();
  let versionedUnixMs = 0;
  yield* scan(tasks, { stream: "VERSIONS", from: { sinceUnixMs } }, (record) => {
    const content = readVersionRecord(record);
    if (content?.case !== "batch" || !reaches(content.value.inputs, sequence)) return false;
    const batch = content.value;
    const isFirst = !read.has(record.subject);
    // Former partitions do not say which of them a commit has changed, so their steps get no time.
    const isFormer = record.subject !== names.versions;
    if (isFormer ? batch.inputs?.configSequence !== sequence : isFirst && read.size > 0)
      return true;
    for (const step of stepsOf(batch))
      if (waiting.delete(step.workload) || isFirst) steps.set(step.workload, step);
    for (const { workload } of batch.tombstones) waiting.delete(workload);
    for (const workload of batch.accepted) waiting.delete(workload);
    if (isFirst) for (const workload of batch.waiting) waiting.add(workload);
    if (batch.more) return false;
    read.add(record.subject);
    if (!isFormer && waiting.size === 0) versionedUnixMs = record.timeUnixMs;
    return versionedUnixMs > 0;
  });
  steps.delete(WIDE_SETS_ID);
  return { versionedUnixMs, steps };
}

function stepsOf({ steps, refused }: VersionBatch): Step[] {
  const advances = steps.flatMap((step) => step.advances);
  return [
    ...advances.map(({ workload, fromVersion, toVersion }) => ({
      workload,
      fromVersion,
      version: toVersion,
    })),
    ...refused.map(({ workload }) => ({ workload, fromVersion: 0n, version: 0n })),
  ];
}

function reaches(inputs: Inputs | undefined, sequence: bigint): boolean {
  return inputs !== undefined && inputs.configSequence >= sequence;
}
