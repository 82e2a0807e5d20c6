import {
  authorText,
  changeLines,
  isInRange,
  isoTime,
  listCommits,
  listVersions,
  readConfiguration,
  readVersionRuleNames,
  revisionText,
  ruleNames,
  shortHex,
  type TimeRange,
  timeRange,
  timeText,
} from "@ringwall/client";
import { type HistoryEntry, toHex } from "@ringwall/wire";
import { Command } from "commander";
import { readWorkloadName } from "../../input/workload-name.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { readPositive } from "../shared/options.ts";
import { readTime } from "./read-time.ts";

interface HistoryOptions {
  readonly since?: number;
  readonly until?: number;
  readonly limit?: number;
}

const DEFAULT_LIMIT = 20;

/** `ringwall history`. */
export function historyCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Lists the commits of the configuration. With a workload id, lists that workload's " +
        "policy versions instead, newest first, each with its changes.",
    )
    .argument("[id]", "workload id, or a pod's namespace/name", readWorkloadName)
    .option(
      "--since <time>",
      "only from this time on: 24h ago, or 2026-05-04T22:00 in UTC",
      readTime,
    )
    .option("--until <time>", "only before this time", readTime)
    .option(
      "-n, --limit <count>",
      `maximum number of entries (default: ${DEFAULT_LIMIT}, or all of a time range)`,
      readPositive,
    )
    .action((id: string | undefined, options: HistoryOptions, command: Command) =>
      withSession(context, command, (session) => {
        const range = rangeOf(options);
        const limit = options.limit ?? (range ? Number.POSITIVE_INFINITY : DEFAULT_LIMIT);
        return id === undefined
          ? showCommits(session, limit, range)
          : showVersions(session, id, limit, range);
      }),
    );
}

/** Returns undefined if the options name no time. */
function rangeOf({ since, until }: HistoryOptions): TimeRange | undefined {
  return since === undefined && until === undefined ? undefined : timeRange(since, until);
}

function noteMore({ out }: Session, range: TimeRange | undefined, more: boolean): void {
  if (more && range !== undefined)
    out.note("the time range has more entries; omit --limit to list all");
}

async function showCommits(session: Session, limit: number, range?: TimeRange): Promise<void> {
  const { out } = session;
  const { commits: found, more } = await listCommits(
    await session.operator(),
    limit,
    range && (({ timeUnixMs }) => isInRange(range, timeUnixMs)),
  );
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
  out.result({ commits: rows, more }, () =>
    rows.length === 0
      ? [range ? "no commit in this time range" : "no commit yet; `ringwall apply` makes the first"]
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
  noteMore(session, range, more);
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

async function showVersions(
  session: Session,
  workload: string,
  limit: number,
  range?: TimeRange,
): Promise<void> {
  const { out } = session;
  const operator = await session.operator();
  const { entries, more, gapText } = await listVersions(operator, workload, limit, range);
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
    more,
    trimmed: gapText !== undefined,
  };
  const names = out.json
    ? new Map<string, string>()
    : await readVersionRuleNames(
        operator,
        entries,
        ruleNames((await readConfiguration(operator)).configuration),
      );
  out.result(document, () => [
    ...entries.flatMap((entry) => entryLines(session, entry, names)),
    ...(entries.length === 0 && gapText === undefined ? ["no version in this time range"] : []),
    ...(gapText === undefined ? [] : [out.paint.yellow(gapText)]),
  ]);
  noteMore(session, range, more);
}

function entryLines(
  session: Session,
  entry: HistoryEntry,
  names: ReadonlyMap<string, string>,
): string[] {
  const { paint } = session.out;
  const removed = entry.digest.length === 0;
  // The peers of a wide set change without a new version.
  const isSameVersion = entry.fromVersion === entry.version;
  const title = removed
    ? paint.red(`removed at version ${entry.version}`)
    : paint.bold(`${isSameVersion ? "still " : ""}version ${entry.version}`);
  const body = removed || isSameVersion ? "" : ` body ${shortHex(entry.digest)}`;
  const time = timeText(new Date(Number(entry.timeUnixMs)).toISOString());
  const inputs = `commit ${entry.inputs?.configSequence ?? 0n}, registry ${entry.inputs?.registryRevision ?? 0n}`;
  return [
    `${title} ${paint.dim(`${time}${body}, ${inputs}`)}`,
    ...changeLines(entry.changes, names).map((change) => `  ${change}`),
    ...(entry.note === "" ? [] : [`  ${paint.dim(entry.note)}`]),
  ];
}
