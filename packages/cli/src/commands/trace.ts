import { OperatorError } from "@ringwall/basics";
import {
  authorText,
  type CommitTrace,
  findCommit,
  readLiveTree,
  shortHex,
  stateName,
  type TracedWorkload,
  timeText,
  traceCommit,
} from "@ringwall/client";
import { PARTITIONS } from "@ringwall/streams";
import { AgentState, toHex } from "@ringwall/wire";
import { Command } from "commander";
import type { Out } from "../output/out.ts";
import { paintState } from "../output/states.ts";
import { type CommandContext, type Session, withSession } from "../session.ts";

const SHOWN_WORKLOADS = 50;

/** `ringwall trace`. */
export function traceCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Traces a commit through each stage: stored, rendered, versioned, and acknowledged by " +
        "the agents. Timestamps come from the streams and the gateways, so there is no tracing " +
        "to enable.",
    )
    .argument("[commit]", "commit number or id (default: the latest commit)")
    .option("--all", "list every workload, not only the first fifty")
    .action((name: string | undefined, options: { all?: boolean }, command: Command) =>
      withSession(context, command, (session) => trace(session, name, options.all === true)),
    );
}

async function trace(session: Session, name: string | undefined, all: boolean): Promise<void> {
  const { out } = session;
  const operator = await session.operator();
  const head = name === undefined ? (await readLiveTree(operator)).head : undefined;
  const commit = name === undefined ? head : (await findCommit(operator, name)).commit;
  if (commit?.inputs === undefined) {
    throw new OperatorError("refused", "no commit yet", {
      hint: "`ringwall apply` makes the first",
    });
  }
  const found = await traceCommit(operator, commit.inputs.configSequence);
  const hops = computeHops(found);
  out.result(
    {
      commit: {
        sequence: found.sequence,
        id: toHex(found.commitId),
        author: found.author,
        claimedAuthor: found.claimedAuthor,
        message: found.message,
        storedAt: toIsoOrNull(found.storedUnixMs),
      },
      hops,
      workloads: found.workloads.map((workload) => workloadJson(workload)),
    },
    () => formatTrace(out, found, hops, all),
  );
}

/** Progress and timing of one stage of a commit's rollout. */
interface Hop {
  readonly hop: "rendered" | "versioned" | "acked";
  readonly done: number;
  readonly of: number;
  /** Milliseconds from storing the commit to the first completion; null if there is none yet. */
  readonly firstMs: number | null;
  readonly lastMs: number | null;
  /** Milliseconds since the previous stage ended; null while either stage is incomplete. */
  readonly tookMs: number | null;
}

function computeHops(found: CommitTrace): readonly Hop[] {
  const acked = found.workloads.map(({ ackedUnixMs }) => ackedUnixMs).filter((at) => at > 0);
  const hops: Hop[] = [];
  const add = (hop: Hop["hop"], times: readonly number[], of: number, done = times.length) => {
    const after = times.map((at) => at - found.storedUnixMs);
    const lastMs = after.length === 0 ? null : after.reduce((a, b) => Math.max(a, b));
    const before = hops.length === 0 ? 0 : (hops.at(-1)?.lastMs ?? null);
    const complete = times.length === of && lastMs !== null && before !== null;
    hops.push({
      hop,
      done,
      of,
      firstMs: after.length === 0 ? null : after.reduce((a, b) => Math.min(a, b)),
      lastMs,
      // Stages overlap, so this one can finish before the previous one's last partition does.
      tookMs: complete ? Math.max(0, lastMs - before) : null,
    });
  };
  add("rendered", [...found.rendered.values()], PARTITIONS);
  add("versioned", [...found.versioned.values()], PARTITIONS);
  const ackedCount = found.workloads.filter(({ hasAcked }) => hasAcked).length;
  add("acked", acked, found.workloads.length, ackedCount);
  return hops;
}

function workloadJson(workload: TracedWorkload) {
  const { id, partition, fromVersion, version, status } = workload;
  return {
    id,
    partition,
    fromVersion,
    version,
    renderedAt: toIsoOrNull(workload.renderedUnixMs),
    versionedAt: toIsoOrNull(workload.versionedUnixMs),
    ackedAt: toIsoOrNull(workload.ackedUnixMs),
    ackedVersion: status?.ackedVersion ?? 0n,
    state: stateName(status?.state ?? AgentState.OFFLINE),
    detail: status?.detail ?? "",
  };
}

/** Formats a timestamp as ISO 8601. Returns null for 0, which means "not yet". */
function toIsoOrNull(unixMs: number): string | null {
  return unixMs === 0 ? null : new Date(unixMs).toISOString();
}

function formatTrace(out: Out, found: CommitTrace, hops: readonly Hop[], all: boolean): string[] {
  const { paint } = out;
  const time = new Date(found.storedUnixMs).toISOString();
  const visible = all ? found.workloads : found.workloads.slice(0, SHOWN_WORKLOADS);
  const after = (at: number) => (at === 0 ? "-" : formatMilliseconds(at - found.storedUnixMs));
  const lines = [
    `${paint.bold(`commit ${found.sequence}`)} ${shortHex(found.commitId)} by ${authorText(found)}, ` +
      `stored ${timeText(time)}${time.slice(19)}: ${found.message}`,
    "",
    ...out.table<Hop>(
      [
        { title: "HOP", cell: (row) => row.hop },
        { title: "DONE", cell: (row) => `${row.done}/${row.of}`, align: "right" },
        { title: "FIRST", cell: (row) => formatMilliseconds(row.firstMs), align: "right" },
        { title: "LAST", cell: (row) => formatMilliseconds(row.lastMs), align: "right" },
        { title: "TOOK", cell: (row) => formatMilliseconds(row.tookMs), align: "right" },
      ],
      hops,
    ),
  ];
  if (found.workloads.length === 0)
    return [...lines, "", "the commit changed no workload's policy"];
  const table = out.table<TracedWorkload>(
    [
      { title: "WORKLOAD", cell: (row) => paint.bold(row.id) },
      { title: "VERSION", cell: versionText, align: "right" },
      { title: "RENDERED", cell: (row) => after(row.renderedUnixMs), align: "right" },
      { title: "VERSIONED", cell: (row) => after(row.versionedUnixMs), align: "right" },
      { title: "ACKED", cell: (row) => after(row.ackedUnixMs), align: "right" },
      {
        title: "STATE",
        cell: (row) => paintState(stateName(row.status?.state ?? AgentState.OFFLINE), paint),
      },
      { title: "", cell: formatAckNote, flexible: true },
    ],
    visible,
  );
  for (const line of ["", ...table]) lines.push(line);
  const more = found.workloads.length - visible.length;
  if (more > 0) lines.push(paint.dim(`… and ${more} more; --all lists them`));
  return lines;
}

function versionText({ fromVersion, version }: TracedWorkload): string {
  return version === 0n ? "refused" : `${fromVersion}→${version}`;
}

/** Explains why a workload has no acknowledgement time. Empty if it has one. */
function formatAckNote({ status, version, hasAcked, ackedUnixMs }: TracedWorkload): string {
  if (ackedUnixMs > 0) return "";
  const acked = status?.ackedVersion ?? 0n;
  if (hasAcked && acked > version) return `now at version ${acked}`;
  if (hasAcked) return "acknowledged on connecting";
  return status?.detail || "not acknowledged yet";
}

function formatMilliseconds(value: number | null): string {
  return value === null ? "-" : `${Math.round(value)} ms`;
}
