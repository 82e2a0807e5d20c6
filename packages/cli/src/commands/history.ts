import {
  authorText,
  isoTime,
  type Operator,
  readConfiguration,
  revisionText,
  ruleNames,
  shortHex,
  timeText,
  unwrapResponse,
  withRuleNames,
} from "@ringwall/client";
import { type CommitSummary, type HistoryEntry, toHex } from "@ringwall/wire";
import { Command, Option } from "commander";
import { readWorkloadName } from "../input/workload-name.ts";
import { type CommandContext, type Session, withSession } from "../session.ts";
import { readPositive } from "./options.ts";

interface HistoryOptions {
  readonly limit: number;
}

const PAGE_SIZE = 200;

/** `ringwall history`. */
export function historyCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Lists the commits of the configuration. With a workload id, lists that workload's " +
        "policy versions instead, newest first, each with its changes.",
    )
    .argument("[id]", "workload id, or a pod's namespace/name", readWorkloadName)
    .addOption(
      new Option("-n, --limit <count>", "maximum number of entries")
        .default(20)
        .argParser(readPositive),
    )
    .action((id: string | undefined, options: HistoryOptions, command: Command) =>
      withSession(context, command, (session) =>
        id === undefined
          ? showCommits(session, options.limit)
          : showVersions(session, id, options.limit),
      ),
    );
}

async function listCommits(operator: Operator, limit: number): Promise<CommitSummary[]> {
  const found: CommitSummary[] = [];
  let beforeSequence = 0n;
  while (found.length < limit) {
    const answer = unwrapResponse(
      "config.commits",
      await operator.call("config.commits", {
        beforeSequence,
        limit: Math.min(PAGE_SIZE, limit - found.length),
      }),
    );
    found.push(...answer.commits);
    const last = answer.commits.at(-1)?.inputs?.configSequence;
    if (!answer.more || last === undefined) break;
    beforeSequence = last;
  }
  return found;
}

async function showCommits(session: Session, limit: number): Promise<void> {
  const { out } = session;
  const found = await listCommits(await session.operator(), limit);
  const rows = found.map((commit) => ({
    sequence: commit.inputs?.configSequence ?? 0n,
    id: toHex(commit.inputs?.commitId ?? new Uint8Array()),
    time: new Date(Number(commit.timeUnixMs)).toISOString(),
    author: commit.author,
    claimedAuthor: commit.claimedAuthor,
    message: commit.message,
    ...(commit.revision === "" ? {} : { revision: commit.revision }),
    puts: commit.puts,
    deletes: commit.deletes,
    ...(commit.override === "" ? {} : { override: commit.override }),
    ...(commit.confirmByUnixMs === 0n ? {} : { confirmBy: isoTime(commit.confirmByUnixMs) }),
  }));
  type Row = (typeof rows)[number];
  out.result({ commits: rows }, () =>
    rows.length === 0
      ? ["no commit yet; `ringwall apply` makes the first"]
      : out.table<Row>(
          [
            { title: "COMMIT", cell: (row) => `${row.sequence}`, align: "right" },
            { title: "ID", cell: (row) => row.id.slice(0, 12) },
            { title: "TIME", cell: (row) => timeText(row.time) },
            { title: "AUTHOR", cell: authorText },
            { title: "FILES", cell: (row) => `+${row.puts} -${row.deletes}` },
            { title: "MESSAGE", cell: (row) => formatCommitMessage(row), flexible: true },
          ],
          rows,
        ),
  );
}

function formatCommitMessage(row: {
  readonly message: string;
  readonly revision?: string;
  readonly confirmBy?: string;
  readonly override?: string;
}): string {
  const waits = row.confirmBy === undefined ? "" : "(not confirmed yet) ";
  const breaks = row.override === undefined ? "" : ` (override: ${row.override})`;
  const git = row.revision === undefined ? "" : ` (Git ${revisionText(row.revision)})`;
  return `${waits}${row.message}${git}${breaks}`;
}

async function showVersions(session: Session, workload: string, limit: number): Promise<void> {
  const { out } = session;
  const operator = await session.operator();
  const { entries } = unwrapResponse(
    "policy.history",
    await operator.call("policy.history", {
      workload,
      limit,
    }),
  );
  const document = {
    workload,
    versions: entries.map((entry) => ({
      epoch: entry.epoch,
      from: entry.fromVersion,
      version: entry.version,
      digest: toHex(entry.digest),
      time: new Date(Number(entry.timeUnixMs)).toISOString(),
      configSequence: entry.inputs?.configSequence ?? 0n,
      registryRevision: entry.inputs?.registryRevision ?? 0n,
      changes: entry.changes,
      ...(entry.note === "" ? {} : { note: entry.note }),
    })),
  };
  const names = out.json
    ? new Map<string, string>()
    : ruleNames((await readConfiguration(operator)).configuration);
  out.result(document, () => entries.flatMap((entry) => entryLines(session, entry, names)));
}

function entryLines(
  session: Session,
  entry: HistoryEntry,
  names: ReadonlyMap<string, string>,
): string[] {
  const { paint } = session.out;
  const removed = entry.digest.length === 0;
  const title = removed
    ? paint.red(`removed at version ${entry.version}`)
    : paint.bold(`version ${entry.version}`);
  const body = removed ? "" : ` body ${shortHex(entry.digest)}`;
  const time = timeText(new Date(Number(entry.timeUnixMs)).toISOString());
  const inputs = `commit ${entry.inputs?.configSequence ?? 0n}, registry ${entry.inputs?.registryRevision ?? 0n}`;
  return [
    `${title} ${paint.dim(`${time}${body}, ${inputs}`)}`,
    ...entry.changes.map((change) => `  ${withRuleNames(change, names)}`),
    ...(entry.note === "" ? [] : [`  ${paint.dim(entry.note)}`]),
  ];
}
