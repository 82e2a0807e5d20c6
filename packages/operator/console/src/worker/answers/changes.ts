import { OperatorError } from "@ringwall/basics";
import {
  authorText,
  changeLines,
  idOf,
  isInRange,
  listCommits,
  listVersions,
  mayConcern,
  type Operator,
  parseTime,
  readHostEvents,
  revisionText,
  ruleNames,
  shortHex,
  TIME_HINT,
  type TimeRange,
  timeRange,
  unwrapResponse,
} from "@ringwall/client";
import { type CommitSummary, type HistoryEntry, isWorkloadId } from "@ringwall/wire";
import type {
  ChangeFilter,
  ChangeQueries,
  ChangesAnswer,
  CommitRow,
  CommitsAnswer,
  EventsAnswer,
  VersionRow,
} from "../../shared/changes.ts";
import type { FleetView } from "../fleet-view.ts";
import { filterMembers, filterProblem } from "../typed-filter.ts";

const VERSION_CHANGES_SHOWN = 6;
const MATCHES_NAMED = 3;

/** The newest commits that match. */
export async function commitsAnswer(
  operator: Operator,
  most: number,
  matches?: (commit: CommitSummary) => boolean,
): Promise<CommitsAnswer> {
  const { commits, more } = await listCommits(operator, most, matches);
  return { commits: commits.map(commitRow), more };
}

/** Converts a commit to a row of the list. */
export function commitRow(commit: CommitSummary): CommitRow {
  const { inputs, message, puts, deletes, weakens, revision, override } = commit;
  return {
    author: authorText(commit),
    message,
    puts,
    deletes,
    weakens,
    override,
    revision: revisionText(revision),
    sequence: Number(inputs?.configSequence ?? 0n),
    id: shortHex(idOf(commit)),
    timeUnixMs: Number(commit.timeUnixMs),
    isWaiting: commit.confirmByUnixMs > 0n,
  };
}

/** Answers as `ringwall history` does. Returns undefined while a workload's filter awaits the fleet. */
export async function changesAnswer(
  operator: Operator,
  fleetView: FleetView,
  { most, ...filter }: ChangeQueries["changes"]["ask"],
): Promise<ChangesAnswer | undefined> {
  const range = rangeOf(filter);
  if (filter.workload.trim() === "") {
    const matches = (commit: CommitSummary): boolean =>
      isInRange(range, commit.timeUnixMs) && isByAuthor(authorText(commit), filter);
    return {
      ...(await commitsAnswer(operator, most, matches)),
      workload: "",
      versions: [],
      gap: "",
    };
  }
  const configuration = fleetView.ruled?.configuration;
  if (configuration === undefined) return checkRegistrar(operator);
  const text = filter.workload.trim();
  // A removed `db-1` must not be read as a part of `db-10`.
  const workload = (await hasVersions(operator, text)) ? text : findOneWorkload(fleetView, text);
  const { entries, more, gapText } = await listVersions(operator, workload, most, range).catch(
    (error: unknown) => {
      // The audit log may still know a workload that has no version.
      if (!(error instanceof OperatorError) || error.code !== "refused") throw error;
      return { entries: [], more: false, gapText: "no policy version is kept for this id" };
    },
  );
  const names = ruleNames(configuration);
  const versions = entries.map((entry) => versionRow(entry, names));
  return { commits: [], more, workload, versions, gap: gapText ?? "" };
}

/** Throws if no registrar answers. The watch that loads the fleet would wait for one silently. */
async function checkRegistrar(operator: Operator): Promise<undefined> {
  unwrapResponse("workload.list", await operator.call("workload.list", { limit: 1 }));
}

async function hasVersions(operator: Operator, workload: string): Promise<boolean> {
  if (!isWorkloadId(workload)) return false;
  const { error } = await operator.call("policy.history", { workload, limit: 1 });
  return error?.code !== "not_found";
}

function versionRow(entry: HistoryEntry, names: ReadonlyMap<string, string>): VersionRow {
  const isRemoval = entry.digest.length === 0;
  const note = entry.note === "" || isRemoval ? [] : [entry.note];
  const lines = [...changeLines(entry.changes, names), ...note];
  const changes = lines.slice(0, VERSION_CHANGES_SHOWN);
  return {
    version: Number(entry.version),
    timeUnixMs: Number(entry.timeUnixMs),
    sequence: Number(entry.inputs?.configSequence ?? 0n),
    isRemoval,
    changes,
    moreChanges: lines.length - changes.length,
  };
}

/** Returns the id of the one matching workload, or the text if it may be the id of a removed one. */
function findOneWorkload(fleetView: FleetView, text: string): string {
  const problem = filterProblem(fleetView, text);
  if (problem !== "") throw new OperatorError("usage", problem);
  const ids = filterMembers(fleetView, text).map(({ id }) => id);
  const [id = isWorkloadId(text) ? text : undefined] = ids;
  if (id === undefined) throw new OperatorError("usage", `no workload matches ${text}`);
  if (ids.length <= 1) return id;
  throw new OperatorError("usage", `${ids.length} workloads match ${text}`, {
    hint: `Name one of them, such as ${ids.slice(0, MATCHES_NAMED).join(", ")}.`,
  });
}

/** Lists the joins, removals and revocations that match a filter. */
export async function eventsAnswer(
  operator: Operator,
  { floorUnixMs, maxRecords, ...filter }: ChangeQueries["events"]["ask"],
): Promise<EventsAnswer> {
  const { sinceMs, untilMs } = rangeOf(filter);
  const range = { sinceMs: Math.max(sinceMs, floorUnixMs), untilMs };
  const found = await readHostEvents(operator, range, maxRecords);
  const events = found.events.filter((event) =>
    filter.workload === "" ? isByAuthor(event.who, filter) : mayConcern(event, filter.workload),
  );
  return { ...found, events };
}

function isByAuthor(name: string, { author }: ChangeFilter): boolean {
  return name.toLowerCase().includes(author.trim().toLowerCase());
}

function rangeOf({ since, until }: ChangeFilter): TimeRange {
  const read = (text: string): number | undefined => {
    const unixMs = parseTime(text, Date.now());
    if (text === "" || unixMs !== undefined) return unixMs;
    throw new OperatorError("usage", `"${text}" is not a time`, { hint: TIME_HINT });
  };
  return timeRange(read(since), read(until));
}
