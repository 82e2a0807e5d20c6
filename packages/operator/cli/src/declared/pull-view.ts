import type { ChosenProfile, LiveSnapshot } from "@ringwall/changes";
import { count, formatIdList } from "@ringwall/client";
import {
  collectionPath,
  MANIFEST_FILES,
  type Profile,
  type PullResult,
  type Target,
  type Tree,
  unifiedDiff,
  withTypeRules,
} from "@ringwall/declared";
import { fileText } from "@ringwall/policy/paths";
import type { Line } from "../output/out.ts";
import type { Paint } from "../output/paint.ts";
import type { Session } from "../session.ts";
import { paintDiff, scopeLines, splitDiffLine } from "./plan-view.ts";

/** Paths of the repo that a pull touches. */
export interface Changes {
  readonly added: readonly string[];
  readonly changed: readonly string[];
  readonly removed: readonly string[];
}

/** Compares the repo's current files with the pulled ones. */
export function changesOf(present: Tree, pulled: Tree): Changes {
  const added: string[] = [];
  const changed: string[] = [];
  for (const [path, content] of pulled) {
    const before = present.get(path);
    if (before === undefined) added.push(path);
    else if (!before.equals(content)) changed.push(path);
  }
  const stays = (path: string) =>
    pulled.has(path) || MANIFEST_FILES.includes(path) || path.endsWith("/.gitkeep");
  const removed = [...present.keys()].filter((path) => !stays(path));
  return { added, changed, removed };
}

/** The inputs and results of a pull. */
export interface PullReport {
  readonly options: { readonly diff?: boolean; readonly dryRun?: boolean };
  readonly chosen: ChosenProfile;
  readonly target: Target;
  readonly reading: LiveSnapshot;
  readonly pulled: PullResult;
  readonly present: Tree;
  readonly changes: Changes;
  /** Undefined for a data directory. */
  readonly effects: PullEffects | undefined;
}

/** What a pull from a control plane does beyond copying. */
interface PullEffects {
  /** Keys of the files whose changes in Git it undoes. */
  readonly takenBack: readonly string[];
  /** The workloads whose quarantines it leaves out. */
  readonly quarantined: readonly string[];
  /** The other environments that use the base. */
  readonly otherEnvironments: readonly string[];
}

/** Prints what was pulled, and what was left out and why. */
export function reportPull(session: Session, report: PullReport): void {
  const { out } = session;
  const { options, target, reading, pulled, present, changes, effects } = report;
  const profile = withTypeRules(report.chosen.profile, pulled.manifest);
  const diff = options.diff === true ? diffOf(profile, present, pulled.tree, changes) : undefined;
  const { skipped, notInScope, excludedProviders, warnings, manifestIs } = pulled;
  const document = {
    gateway: target.gateway,
    environment: target.environment,
    profile: report.chosen.profile.name,
    live: reading.name,
    dryRun: options.dryRun === true,
    files: pulled.tree.size,
    renderSha256: pulled.rendered.renderSha256,
    manifest: manifestIs,
    ...changes,
    skipped,
    warnings,
    excludedProviders,
    notInScope,
    unreadCollections: reading.unread ?? [],
    taken: pulled.taken,
    present: pulled.present,
    ...(effects && { takenBack: effects.takenBack, quarantined: effects.quarantined }),
    ...(diff === undefined ? {} : { diff: diff.join("\n") }),
  };
  const { paint } = out;
  out.result(document, () => [
    ...changeLines(changes, diff, paint),
    ...(effects === undefined ? [] : effectLines(effects, changes, paint)),
    ...skippedLines(session, pulled),
    ...warnings.map((warning) => paint.dim(warning)),
    ...scopeLines(notInScope, excludedProviders, paint, reading.unread),
    ...coverageLines(pulled, paint),
    `${options.dryRun === true ? "would write" : "wrote"} ${count(pulled.tree.size, "file")} from ` +
      `${reading.name}: ${changes.added.length} added, ${changes.changed.length} changed, ` +
      `${changes.removed.length} removed, ${skipped.length} left out; manifest ${manifestIs}`,
  ]);
}

/** Lists the files that a pull writes and removes, followed by their diff. */
export function changeLines(
  { added, changed, removed }: Changes,
  diff: readonly string[] | undefined,
  paint: Paint,
): Line[] {
  return [
    ...pathLines(paint.green("+"), added),
    ...pathLines(paint.yellow("~"), changed),
    ...pathLines(paint.red("-"), removed),
    ...paintDiff(diff ?? [], paint),
  ];
}

function effectLines(
  { takenBack, quarantined, otherEnvironments }: PullEffects,
  { added, changed, removed }: Changes,
  paint: Paint,
): string[] {
  const base = [...added, ...changed, ...removed].filter((path) => path.startsWith("resources/"));
  const lines: string[] = [];
  if (takenBack.length > 0) {
    const what = count(takenBack.length, "change");
    lines.push(paint.yellow(`takes back ${what} that the repo had since its last apply`));
    for (const key of takenBack) lines.push(`    ${fileText(key)}`);
  }
  if (base.length > 0 && otherEnvironments.length > 0) {
    const others = otherEnvironments.join(", ");
    lines.push(
      paint.yellow(`also changes ${others}, through ${count(base.length, "shared file")}`),
    );
  }
  if (lines.length > 0) lines.push("`ringwall pull --drift` writes only what changed live");
  if (quarantined.length > 0) lines.push(`left out the quarantine of ${formatIdList(quarantined)}`);
  return lines;
}

const PATHS_SHOWN = 50;

/** Lists paths, or a count per resource type folder if there are more than `PATHS_SHOWN`. */
function pathLines(sign: string, paths: readonly string[]): string[] {
  if (paths.length <= PATHS_SHOWN) return paths.map((path) => `${sign} ${path}`);
  const folders = new Map<string, number>();
  for (const path of paths) {
    const folder = /^(?:modes\/[^/]+\/)?[^/]+(?:\/[^/]+){0,2}(?=\/)/.exec(path)?.[0] ?? path;
    folders.set(folder, (folders.get(folder) ?? 0) + 1);
  }
  return [...folders].map(([folder, files]) => `${sign} ${folder}: ${count(files, "file")}`);
}

/** Summarises how much of the live configuration was pulled, and which files are stock files. */
function coverageLines({ taken, present, stock, manifestIs }: PullResult, paint: Paint): string[] {
  const share = present.files === 0 ? 100 : Math.floor((taken.files / present.files) * 100);
  return [
    ...[...stock].map(([folder, files]) => {
      const way =
        manifestIs === "generated" ? `--leave-out ${folder}` : "leave_out in the manifest";
      const text = `${count(files, "file")} came with the gateway (${folder}); exclude them with ${way}`;
      return paint.dim(text);
    }),
    `pulled ${taken.units} of ${count(present.units, "unit")} and ${taken.files} of ` +
      `${count(present.files, "file")} of the live configuration, ${share} %`,
  ];
}

function skippedLines({ out }: Session, { skipped }: PullResult): string[] {
  const { paint } = out;
  return skipped.flatMap(({ path, reason, detail, fix, only }) => [
    `${paint.yellow("left out")} ${path}${only === undefined ? "" : ` in ${only} alone`}: ${reason}`,
    `    ${paint.dim(detail)}`,
    ...(fix === undefined ? [] : [`    ${paint.dim(`→ ${fix}`)}`]),
  ]);
}

/** Returns a unified diff from the repo's files to the pulled ones, with secrets redacted. */
export function diffOf(profile: Profile, present: Tree, pulled: Tree, changes: Changes): string[] {
  const paths = [...changes.added, ...changes.changed, ...changes.removed];
  return paths.flatMap((path) => {
    const older = present.get(path);
    const newer = pulled.get(path);
    return unifiedDiff(profile, {
      name: path,
      path: collectionPath(profile, path) ?? path,
      sides: ["repo", "live"],
      ...(older === undefined ? {} : { older }),
      ...(newer === undefined ? {} : { newer }),
    }).flatMap(splitDiffLine);
  });
}
