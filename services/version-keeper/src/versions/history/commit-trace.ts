import { readAt, scan, type Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import { compareBytes } from "@ringwall/byte-order";
import { WIDE_SETS_ID } from "@ringwall/rendered";
import { PARTITIONS, readBatch, readConfigRecord, readVersionRecord } from "@ringwall/streams";
import type { CallResponseInit, Inputs, TraceCommitRequest } from "@ringwall/wire";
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
  { configSequence, after }: TraceCommitRequest,
): Task<CallResponseInit<"config.trace">> {
  const record = yield* readAt("CONFIG", Math.max(1, Number(configSequence)));
  const content = record === undefined ? undefined : readConfigRecord(record);
  if (record === undefined || content?.case !== "commit") {
    throw new ApiFailure("not_found", `CONFIG has no commit ${configSequence}`);
  }
  const { timeUnixMs } = record;
  const { rendered, unchanged } = yield* renderedAt(context, configSequence, timeUnixMs);
  const { versioned, steps } = yield* versionedAt(context, configSequence, timeUnixMs, unchanged);
  const partitions = [...new Set([...rendered.keys(), ...versioned.keys()])].sort((a, b) => a - b);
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
    partitions: partitions.map((partition) => ({
      partition,
      renderedUnixMs: BigInt(rendered.get(partition) ?? 0),
      versionedUnixMs: BigInt(versioned.get(partition) ?? 0),
    })),
    workloads: workloads.slice(0, MAX_WORKLOADS),
    more: workloads.length > MAX_WORKLOADS,
  };
}

/**
 * Returns when each partition was first rendered from this commit or a later one. `unchanged` is
 * the subset of partitions in which that render changed nothing.
 */
function* renderedAt(
  { tasks, names }: KeeperContext,
  sequence: bigint,
  sinceUnixMs: number,
): Task<{ rendered: Map<number, number>; unchanged: Map<number, number> }> {
  const rendered = new Map<number, number>();
  const unchanged = new Map<number, number>();
  yield* scan(tasks, { stream: "RENDERED", from: { sinceUnixMs } }, (record) => {
    const { inputs, index = 0, count = 1, unchanged: groups = [] } = readBatch(record) ?? {};
    if (record.subject === names.renderedUnchanged) {
      const reached = groups.filter((group) => reaches(group.inputs, sequence));
      for (const partition of reached.flatMap(({ partitions }) => partitions)) {
        if (!rendered.has(partition)) {
          rendered.set(partition, record.timeUnixMs);
          unchanged.set(partition, record.timeUnixMs);
        }
      }
    } else {
      const partition = partitionIn(record.subject);
      // A multi-part batch takes the time of its last part.
      if (reaches(inputs, sequence) && index + 1 >= count && !rendered.has(partition)) {
        rendered.set(partition, record.timeUnixMs);
      }
    }
    return rendered.size === PARTITIONS;
  });
  return { rendered, unchanged };
}

/** Returns when each partition was versioned at this commit, and the resulting version steps. */
function* versionedAt(
  { tasks }: KeeperContext,
  sequence: bigint,
  sinceUnixMs: number,
  unchanged: ReadonlyMap<number, number>,
): Task<{ versioned: Map<number, number>; steps: Map<string, Step> }> {
  const versioned = new Map(unchanged);
  const steps = new Map<string, Step>();
  yield* scan(tasks, { stream: "VERSIONS", from: { sinceUnixMs } }, (record) => {
    const content = readVersionRecord(record);
    const partition = partitionIn(record.subject);
    if (content?.case !== "batch" || versioned.has(partition)) return false;
    const { inputs, more, steps: groups, refused } = content.value;
    if (!reaches(inputs, sequence)) return false;
    for (const { workload, fromVersion, toVersion } of groups.flatMap((each) => each.advances)) {
      if (workload !== WIDE_SETS_ID)
        steps.set(workload, { workload, fromVersion, version: toVersion });
    }
    for (const { workload } of refused) {
      steps.set(workload, { workload, fromVersion: 0n, version: 0n });
    }
    if (!more) versioned.set(partition, record.timeUnixMs);
    return versioned.size === PARTITIONS;
  });
  return { versioned, steps };
}

function reaches(inputs: Inputs | undefined, sequence: bigint): boolean {
  return inputs !== undefined && inputs.configSequence >= sequence;
}

function partitionIn(subject: string): number {
  return Number(subject.slice(subject.lastIndexOf(".") + 1));
}
