import { type FindingLine, OperatorError } from "@ringwall/basics";
import {
  type CommitOutcome,
  conflictError,
  count,
  type ModeEffect,
  type NamedDocuments,
  OVERRIDE_HINT,
  wireFindings,
} from "@ringwall/client";
import type { CommitAccepted } from "@ringwall/wire";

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

/** Names the documents that a command writes or removes, unchanged ones too. Without any, it names all. */
export function namedDocuments(
  { files }: Pick<NamedDocuments, "files">,
  named: readonly { readonly path: string }[],
): NamedDocuments {
  const paths = new Set(named.map(({ path }) => path));
  return { files, isNamed: (path) => paths.size === 0 || paths.has(path) };
}
