import { type FindingLine, OperatorError } from "@ringwall/basics";
import {
  type CommitOutcome,
  conflictError,
  count,
  isoTime,
  type ModeEffect,
  type NamedDocuments,
  OVERRIDE_HINT,
  shortHex,
  timeText,
  wireFindings,
} from "@ringwall/client";
import { type CommitAccepted, toHex } from "@ringwall/wire";
import { findingLines } from "../../output/findings.ts";
import type { Session } from "../../session.ts";

/** Validation rules that `--override` can bypass. */
const OVERRIDABLE_RULES: ReadonlySet<string> = new Set([
  "test-failed",
  "flow-denied",
  "flow-unknown",
]);

/** Maps a live tree path (`<layer>/<path>`) to the local file that it came from. */
export type SourceLocator = (
  file: string,
) => { readonly file: string; readonly lineOffset: number } | undefined;

/** An accepted commit, with its warnings and mode changes. */
export interface CommitResult {
  readonly commit: CommitAccepted;
  readonly warnings: readonly FindingLine[];
  readonly modes: ModeEffect;
}

/** Returns the accepted commit, or throws the OperatorError for a conflict or rejection. */
export function requireAccepted(outcome: CommitOutcome, locate: SourceLocator): CommitResult {
  switch (outcome.kind) {
    case "accepted": {
      const { commit, warnings, modes } = outcome;
      return { commit, warnings: wireFindings(warnings, locate), modes };
    }
    case "conflict":
      throw conflictError(outcome.head);
    case "rejected": {
      const findings = wireFindings(outcome.findings, locate);
      throw new OperatorError(
        "invalid",
        `refused: ${formatFindingCounts(findings)}; nothing was written`,
        {
          findings,
          ...(findings.some(({ rule, warning }) => OVERRIDABLE_RULES.has(rule) && !warning)
            ? { hint: OVERRIDE_HINT }
            : {}),
        },
      );
    }
  }
}

/** Formats finding counts, such as "2 errors" or "1 error and 3 warnings". */
export function formatFindingCounts(findings: readonly FindingLine[]): string {
  const warnings = findings.filter((finding) => finding.warning).length;
  const errors = findings.length - warnings;
  return warnings === 0
    ? count(errors, "error")
    : `${count(errors, "error")} and ${count(warnings, "warning")}`;
}

/** Converts a commit to its `--json` form. */
export function commitJson(commit: CommitAccepted) {
  return {
    id: toHex(commit.inputs?.commitId ?? new Uint8Array()),
    sequence: commit.inputs?.configSequence ?? 0n,
    generation: commit.inputs?.generation ?? 0n,
    ...(commit.confirmByUnixMs === 0n ? {} : { confirmBy: isoTime(commit.confirmByUnixMs) }),
  };
}

/** Formats a commit for display, with its number and short id. */
export function commitText(commit: CommitAccepted): string {
  const { inputs } = commit;
  return inputs === undefined
    ? "commit"
    : `commit ${inputs.configSequence} (${shortHex(inputs.commitId)})`;
}

/** Formats the confirmation deadline. Returns no lines if the commit needs no confirmation. */
export function confirmLines({ confirmByUnixMs }: CommitAccepted): string[] {
  if (confirmByUnixMs === 0n) return [];
  const time = timeText(isoTime(confirmByUnixMs));
  return [`will be rolled back at ${time} (UTC) unless you run: ringwall confirm`];
}

/** Prints warnings to stderr, except with `--json`, where the result document includes them. */
export function showWarnings(session: Session, warnings: readonly FindingLine[]): void {
  if (session.out.json) return;
  for (const line of findingLines(warnings, session.out.paint)) session.out.note(line);
}

/** Names the documents that a command writes or removes, unchanged ones too. Without any, it names all. */
export function namedDocuments(
  { files }: Pick<NamedDocuments, "files">,
  named: readonly { readonly path: string }[],
): NamedDocuments {
  const paths = new Set(named.map(({ path }) => path));
  return { files, isNamed: (path) => paths.size === 0 || paths.has(path) };
}
