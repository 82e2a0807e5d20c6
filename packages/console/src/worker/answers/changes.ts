import {
  authorText,
  type CommitTrace,
  type ConfigTree,
  findCommit,
  idOf,
  type LiveFile,
  type Operator,
  PARTITIONS,
  readConfigTree,
  readTexts,
  revisionText,
  shortHex,
  stateName,
  traceCommit,
  unwrapResponse,
} from "@ringwall/client";
import { AgentState, type CommitSummary, toHex, type WorkloadStatus } from "@ringwall/wire";
import type {
  Change,
  CommitAnswer,
  CommitRow,
  CommitsAnswer,
  RolloutProgress,
  RolloutStage,
} from "../../shared/changes.ts";
import { lineDiff } from "../line-diff.ts";

const MISSING_SHOWN = 500;
const FILES_SHOWN = 40;

/** The newest commits. */
export async function commitsAnswer(operator: Operator, most: number): Promise<CommitsAnswer> {
  const verb = "config.commits";
  const { commits, more } = unwrapResponse(verb, await operator.call(verb, { limit: most }));
  return { commits: commits.map(commitRow), more };
}

function commitRow(commit: CommitSummary): CommitRow {
  const { inputs, message, puts, deletes, weakens, revision } = commit;
  return {
    author: authorText(commit),
    message,
    puts,
    deletes,
    weakens,
    revision: revisionText(revision),
    sequence: Number(inputs?.configSequence ?? 0n),
    id: shortHex(idOf(commit)),
    timeUnixMs: Number(commit.timeUnixMs),
    isWaiting: commit.confirmByUnixMs > 0n,
  };
}

/** Derives a commit's rollout progress from its trace. */
export function rolloutProgress({
  versioned,
  workloads,
  storedUnixMs,
}: CommitTrace): RolloutProgress {
  const having = workloads.filter(({ hasAcked }) => hasAcked);
  const hosts = workloads.length;
  // The set of affected hosts is complete only once every partition has been versioned.
  if (versioned.size < PARTITIONS || having.length < hosts) {
    const isAwaited = workloads.some(({ hasAcked, status }) => !hasAcked && !isOffline(status));
    const isOnline = versioned.size === PARTITIONS && !isAwaited;
    return { state: isOnline ? "online" : "under-way", hosts, acked: having.length };
  }
  if (hosts === 0) return { state: "nobody" };
  const times = workloads.map(({ ackedUnixMs }) => ackedUnixMs);
  // A host that has moved on to a later version has no acknowledgement time for this one.
  const tookMs = times.includes(0) ? undefined : latest(times) - storedUnixMs;
  return { state: "everywhere", hosts, tookMs };
}

function isOffline(status: WorkloadStatus | undefined): boolean {
  return status === undefined || status.state === AgentState.OFFLINE;
}

/** Fetches the rollout progress of one commit. */
export async function rolloutAnswer(
  operator: Operator,
  sequence: number,
): Promise<RolloutProgress> {
  return rolloutProgress(await traceCommit(operator, BigInt(sequence)));
}

/** The immutable, cacheable part of a commit: its summary and file diffs. */
export interface CommitFiles {
  readonly commit: CommitRow;
  readonly files: CommitAnswer["files"];
  readonly moreFiles: number;
}

/** Reads a commit with what it changed. Throws OperatorError. */
export async function commitFiles(operator: Operator, sequence: number): Promise<CommitFiles> {
  const { commit, parent } = await findCommit(operator, `${sequence}`);
  const [after, before] = await Promise.all([
    readConfigTree(operator, idOf(commit)),
    parent === undefined ? undefined : readConfigTree(operator, idOf(parent)),
  ]);
  const changes = changedFiles(before, after);
  const visible = changes.slice(0, FILES_SHOWN);
  const files = await Promise.all(
    visible.map(async ({ name, older, newer }) => ({
      path: name,
      change: changeOf(older, newer),
      diff: lineDiff(await textOf(operator, older), await textOf(operator, newer)),
    })),
  );
  return { commit: commitRow(commit), files, moreFiles: changes.length - visible.length };
}

async function textOf(operator: Operator, file: LiveFile | undefined): Promise<string> {
  return file === undefined ? "" : ((await readTexts(operator, [file]))[0]?.text ?? "");
}

function changedFiles(before: ConfigTree | undefined, after: ConfigTree) {
  const byName = (tree: ConfigTree | undefined) =>
    new Map(tree?.files.map((file) => [`${file.layer}/${file.path}`, file]));
  const [older, newer] = [byName(before), byName(after)];
  return [...new Set([...older.keys(), ...newer.keys()])]
    .map((name) => ({ name, older: older.get(name), newer: newer.get(name) }))
    .filter((each) => digestOf(each.older) !== digestOf(each.newer))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

function changeOf(older: LiveFile | undefined, newer: LiveFile | undefined): Change {
  if (older === undefined) return "added";
  return newer === undefined ? "removed" : "changed";
}

function digestOf(file: LiveFile | undefined): string {
  return file === undefined ? "" : toHex(file.sha256);
}

/** Fetches a commit's rollout stages and the hosts that still lack it. */
export async function readCommitRollout(
  operator: Operator,
  sequence: number,
): Promise<Pick<CommitAnswer, "hops" | "hosts" | "missing" | "moreMissing" | "reached">> {
  const trace = await traceCommit(operator, BigInt(sequence));
  const missing = trace.workloads.filter(({ hasAcked }) => !hasAcked);
  return {
    hops: rolloutStages(trace),
    hosts: trace.workloads.length,
    reached: rolloutProgress(trace),
    moreMissing: Math.max(0, missing.length - MISSING_SHOWN),
    missing: missing.slice(0, MISSING_SHOWN).map(({ id, status, version }) => ({
      id,
      state: stateName(status?.state ?? AgentState.OFFLINE),
      why:
        version === 0n
          ? "the renderer could not compute this workload's policy"
          : status?.detail || "not acknowledged yet",
    })),
  };
}

function rolloutStages({
  rendered,
  versioned,
  workloads,
  storedUnixMs,
}: CommitTrace): RolloutStage[] {
  const last = (times: readonly number[], of: number) =>
    times.length < of || times.length === 0 ? undefined : latest(times) - storedUnixMs;
  const acked = workloads.map(({ ackedUnixMs }) => ackedUnixMs).filter((at) => at > 0);
  const hop = (
    name: RolloutStage["name"],
    times: readonly number[],
    of: number,
    done = times.length,
  ) => ({
    name,
    done,
    of,
    lastMs: last(times, of),
  });
  return [
    { name: "stored", done: 1, of: 1, lastMs: 0 },
    hop("rendered", [...rendered.values()], PARTITIONS),
    hop("versioned", [...versioned.values()], PARTITIONS),
    hop(
      "acknowledged",
      acked,
      workloads.length,
      workloads.filter(({ hasAcked }) => hasAcked).length,
    ),
  ];
}

function latest(times: readonly number[]): number {
  return times.reduce((a, b) => Math.max(a, b), Number.NEGATIVE_INFINITY);
}
