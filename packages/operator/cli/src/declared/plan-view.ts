import type { LastApply } from "@ringwall/changes";
import { commitName } from "@ringwall/changes";
import { count, timeText } from "@ringwall/client";
import {
  firstDifference,
  isSame,
  type Plan,
  type PlanEntry,
  type PlannedFile,
  type PlanStatus,
  type Profile,
  sortPaths,
  unifiedDiff,
} from "@ringwall/declared";
import { fileText } from "@ringwall/policy/paths";
import type { Line, Out } from "../output/out.ts";
import type { Paint } from "../output/paint.ts";

/** Display options for a plan. */
export interface PlanViewOptions {
  readonly diff?: boolean;
  /** Labels for the two sides of a diff. Default: "live" and "declared". */
  readonly sides?: DiffLabels;
  /** Keys of the deleted files whose documents stay in effect under another name or layer. */
  readonly moved?: readonly string[];
}

/** Labels for the old and the new side of a diff. */
export type DiffLabels = readonly [older: string, newer: string];

const DIFF_HEADER_LINES = 2;
const CHANGED_LINES_SHOWN = 6;

const STATUSES: readonly PlanStatus[] = ["added", "changed", "removed", "same", "unmanaged"];

/** Counts a plan's units by status. */
export function countStatuses(plan: Plan): Readonly<Record<PlanStatus, number>> {
  const counts = { added: 0, changed: 0, removed: 0, same: 0, unmanaged: 0 };
  for (const { status } of plan.entries) counts[status] += 1;
  return counts;
}

/** Formats a plan's counts, such as "1 added, 2 changed, 0 removed, 30 same, 1 unmanaged". */
export function countsText(plan: Plan): string {
  const counts = countStatuses(plan);
  return STATUSES.map((status) => `${counts[status]} ${status}`).join(", ");
}

/** Converts a plan to its `--json` form. */
export function planJson(profile: Profile, plan: Plan, options: PlanViewOptions) {
  return {
    hasChanges: plan.hasChanges,
    destructive: plan.destructive,
    planSha256: plan.planSha256,
    counts: countStatuses(plan),
    entries: plan.entries.map((entry) => ({
      key: entry.key,
      status: entry.status,
      liveIn: entry.liveIn,
      destructive: entry.destructive,
      files: entry.files.map((file) => ({
        path: file.path,
        live: file.live?.sha256 ?? null,
        desired: file.desired?.sha256 ?? null,
        ...(isShown(entry, file) ? { difference: differenceText(file) } : {}),
      })),
    })),
    deletes: plan.deletes,
    drift: plan.drift,
    ...(options.diff === true ? { diff: diffLines(profile, plan, options.sides).join("\n") } : {}),
  };
}

/** Formats a plan for the terminal, omitting unchanged units. */
export function planLines(
  profile: Profile,
  plan: Plan,
  out: Out,
  options: PlanViewOptions,
): Line[] {
  const visible = plan.entries.filter(({ status }) => status !== "same");
  const drifted = new Set(plan.drift.map(({ key }) => key));
  const moved = new Set(options.moved);
  const lines = visible.flatMap((entry): Line[] => {
    const isMoved = entry.files.every(({ path }) => moved.has(path));
    return [
      entryLine(entry, drifted.has(entry.key), isMoved, out.paint),
      ...differenceLines(profile, entry, options, out.paint),
    ];
  });
  if (options.diff !== true) return lines;
  return [...lines, ...paintDiff(diffLines(profile, plan, options.sides, fileText), out.paint)];
}

/** Formats a plan's counts. Only with `--diff` does it add the digest that `--plan-sha256` takes. */
export function summaryLine(plan: Plan, { diff }: PlanViewOptions): string {
  return `${countsText(plan)}${diff === true ? `; plan ${plan.planSha256}` : ""}`;
}

/** Shows the first changed lines of a document, and where any other file first differs. */
function differenceLines(
  profile: Profile,
  entry: PlanEntry,
  { diff }: PlanViewOptions,
  paint: Paint,
): Line[] {
  const differing = entry.files.filter(
    (file) => entry.status === "changed" && isShown(entry, file),
  );
  return differing.flatMap((file): Line[] => {
    if (fileText(file.path) === file.path)
      return [`    ${paint.dim(`${file.path}: ${differenceText(file)}`)}`];
    if (diff === true) return [];
    const body = fileDiff(profile, file).slice(DIFF_HEADER_LINES);
    const changed = body.filter((line) => !/^(?: |@@)/.test(line));
    const more = changed.length - CHANGED_LINES_SHOWN;
    return [
      ...changed
        .slice(0, CHANGED_LINES_SHOWN)
        .map((line) => ({ verbatim: `    ${diffColour(line, paint)}` })),
      ...(more > 0
        ? [`    ${paint.dim(`and ${count(more, "more line")}; --diff shows all`)}`]
        : []),
    ];
  });
}

function entryLine(entry: PlanEntry, drifted: boolean, isMoved: boolean, paint: Paint): string {
  const { key, status, liveIn, destructive } = entry;
  const notes = [
    ...(status === "changed" &&
    liveIn.length === 1 &&
    liveIn[0] === "core" &&
    !key.startsWith("core/")
      ? ["inherited from core"]
      : []),
    ...(destructive ? [isMoved ? "changes no policy" : paint.red("destructive")] : []),
    ...(drifted ? [paint.yellow("drift")] : []),
  ];
  const note = notes.length === 0 ? "" : `  (${notes.join(", ")})`;
  return `${sign(status, paint)} ${fileText(key)}${note}`;
}

function isShown({ status }: PlanEntry, file: PlannedFile): boolean {
  return status !== "same" && status !== "unmanaged" && !isSame(file);
}

function differenceText({ path, live, desired }: PlannedFile): string {
  return firstDifference(path, live, desired);
}

function sign(status: PlanStatus, paint: Paint): string {
  switch (status) {
    case "added":
      return paint.green("+");
    case "changed":
      return paint.yellow("~");
    case "removed":
      return paint.red("-");
    case "unmanaged":
      return paint.dim("?");
    case "same":
      return " ";
  }
}

/** Returns a unified diff of every file to be written or deleted, with secrets redacted. */
export function diffLines(
  profile: Profile,
  plan: Plan,
  sides?: DiffLabels,
  nameOf = (key: string) => key,
): string[] {
  const deletes = new Set(plan.deletes);
  return plan.entries.flatMap((entry) =>
    entry.files
      .filter(
        (file) => isShown(entry, file) && (file.desired !== undefined || deletes.has(file.path)),
      )
      .flatMap((file) => fileDiff(profile, file, sides, nameOf(file.path))),
  );
}

function fileDiff(
  profile: Profile,
  { path, live, desired }: PlannedFile,
  sides: DiffLabels = ["live", "declared"],
  name = path,
): string[] {
  return unifiedDiff(profile, {
    name,
    sides,
    path: path.replace(/^(?:core|environment)\//, ""),
    ...(live === undefined ? {} : { older: live }),
    ...(desired === undefined ? {} : { newer: desired }),
  }).flatMap(splitDiffLine);
}

/** Puts the "No newline" note, which `unifiedDiff` appends to a last line, on its own line. */
export function splitDiffLine(line: string): string[] {
  return line.split(/\n(?=\\ No newline at end of file$)/);
}

/** Colours a unified diff. */
export function paintDiff(lines: readonly string[], paint: Paint): Line[] {
  return lines.map((line) => ({ verbatim: diffColour(line, paint) }));
}

function diffColour(text: string, paint: Paint): string {
  if (/^(?:---|\+\+\+) /.test(text)) return paint.bold(text);
  if (text.startsWith("@@")) return paint.cyan(text);
  if (text.startsWith("+")) return paint.green(text);
  return text.startsWith("-") ? paint.red(text) : text;
}

const COMMITS_SHOWN = 10;

/** Lists the drifted files and the commits that may have changed them. */
export function driftLines(plan: Plan, lastApply: LastApply | undefined, paint: Paint): string[] {
  if (plan.drift.length === 0) return [];
  const lines = [
    paint.yellow(`changed live since the last apply: ${count(plan.drift.length, "file")}`),
    ...plan.drift.map(({ path, overwritten }) => {
      const effect = overwritten ? "apply would undo it" : "apply leaves it";
      return `    ${fileText(path)}  ${paint.dim(`(${effect})`)}`;
    }),
  ];
  // Other repos' applies cause no drift in this one.
  const commits = (lastApply?.since ?? []).filter(({ repo }) => repo === "");
  if (lastApply?.offBranch?.size) commits.push(lastApply.commit);
  for (const commit of commits.slice(0, COMMITS_SHOWN)) {
    const time = timeText(new Date(Number(commit.timeUnixMs)).toISOString());
    const what = `${commitName(commit)} by ${commit.author} at ${time}: ${commit.message}`;
    lines.push(`    ${paint.dim(what)}`);
  }
  if (lastApply !== undefined && plan.drift.some(({ overwritten }) => !overwritten)) {
    lines.push("keep it with `ringwall pull --drift`, or delete it with `apply --prune`");
  }
  return lines;
}

/** Lists what was excluded from the comparison, so that the plan is not mistaken for complete. */
export function scopeLines(
  notInScope: readonly string[],
  excluded: readonly string[],
  paint: Paint,
  collections: readonly string[] = [],
): string[] {
  const lines: string[] = [];
  if (notInScope.length > 0) {
    lines.push(`not managed, according to the manifest: ${notInScope.join(", ")}`);
  }
  if (excluded.length > 0)
    lines.push(`excluded tag providers: ${sortPaths([...excluded]).join(", ")}`);
  if (collections.length > 0)
    lines.push(`collections that were not read: ${collections.join(", ")}`);
  return lines.map((line) => paint.dim(line));
}
