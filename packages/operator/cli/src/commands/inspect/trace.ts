import { OperatorError } from "@ringwall/basics";
import {
  authorText,
  type CommitTrace,
  computeHops,
  findCommit,
  type Hop,
  INEXACT_TRACE_TEXT,
  readLiveTree,
  rolloutText,
  shortHex,
  stateName,
  type TracedWorkload,
  timeText,
  traceCommit,
} from "@ringwall/client";
import { AgentState, toHex } from "@ringwall/wire";
import { Command } from "commander";
import { foldLine } from "../../output/fold-line.ts";
import type { Out } from "../../output/out.ts";
import { paintState } from "../../output/states.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";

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
      rollout: found.rollout,
      exact: found.isExact,
      workloads: found.workloads.map((workload) => workloadJson(found, workload)),
    },
    () => formatTrace(out, found, hops, all),
  );
}

function workloadJson(found: CommitTrace, workload: TracedWorkload) {
  const { id, fromVersion, version, status } = workload;
  return {
    id,
    fromVersion,
    version,
    renderedAt: toIsoOrNull(found.renderedUnixMs),
    versionedAt: toIsoOrNull(found.versionedUnixMs),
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

/** Formats a trace as text. */
export function formatTrace(
  out: Out,
  found: CommitTrace,
  hops: readonly Hop[],
  all: boolean,
): string[] {
  const { paint } = out;
  const time = new Date(found.storedUnixMs).toISOString();
  const visible = all ? found.workloads : found.workloads.slice(0, SHOWN_WORKLOADS);
  const after = (at: number) => (at === 0 ? "-" : formatMilliseconds(at - found.storedUnixMs));
  const isConverged = found.rollout.state === "converged";
  const lines = [
    ...foldLine(
      `${paint.bold(`commit ${found.sequence}`)} ${shortHex(found.commitId)} by ${authorText(found)}, ` +
        `stored ${timeText(time)}${time.slice(19)}: ${found.message}`,
      out.columns,
    ),
    "",
    ...out.table<Hop>(
      [
        { title: "HOP", cell: (row) => row.hop },
        { title: "DONE", cell: doneText, align: "right" },
        { title: "FIRST", cell: (row) => formatMilliseconds(row.firstMs), align: "right" },
        { title: "LAST", cell: (row) => formatMilliseconds(row.lastMs), align: "right" },
        { title: "TOOK", cell: (row) => formatMilliseconds(row.tookMs), align: "right" },
      ],
      hops,
    ),
    ...(isConverged ? [] : ["", paint.yellow(`not converged: ${rolloutText(found)}`)]),
    ...(found.isExact ? [] : ["", paint.yellow(INEXACT_TRACE_TEXT)]),
  ];
  if (found.workloads.length === 0) {
    const isKnown = isConverged && found.isExact;
    return isKnown ? [...lines, "", "the commit changed no workload's policy"] : lines;
  }
  const table = out.table<TracedWorkload>(
    [
      { title: "WORKLOAD", cell: (row) => paint.bold(row.id) },
      { title: "VERSION", cell: versionText, align: "right" },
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

function doneText({ hop, done, of }: Hop): string {
  if (hop === "acked") return `${done}/${of}`;
  return done === of ? "all" : "-";
}

function versionText({ fromVersion, version }: TracedWorkload): string {
  return version === 0n ? "refused" : `${fromVersion}→${version}`;
}

/** Explains why a workload has no acknowledgement time. Empty if it has one. */
function formatAckNote(workload: TracedWorkload): string {
  const { status, version, hasAcked, isRemoved, ackedUnixMs } = workload;
  if (isRemoved) return "removed since";
  if (ackedUnixMs > 0) return "";
  const acked = status?.ackedVersion ?? 0n;
  if (hasAcked && acked > version) return `now at version ${acked}`;
  if (hasAcked) return "acknowledged on connecting";
  return status?.detail || "not acknowledged yet";
}

function formatMilliseconds(value: number | null): string {
  return value === null ? "-" : `${Math.round(value)} ms`;
}
