import { type FindingLine, OperatorError } from "@ringwall/basics";
import { type CommitOutcome, conflictError, OVERRIDE_HINT, wireFindings } from "@ringwall/client";
import type { CommitAccepted } from "@ringwall/wire";
import { flowRefusal } from "../checks/verdict-checks.ts";
import { formatFindingCounts } from "../finding-counts.ts";

/** Maps a live tree path (`<layer>/<path>`) to the local file that it came from. */
export type SourceLocator = (
  file: string,
) => { readonly file: string; readonly lineOffset: number } | undefined;

/** An accepted commit, with its warnings. */
export interface CommitResult {
  readonly commit: CommitAccepted;
  readonly warnings: readonly FindingLine[];
}

/** Returns the accepted commit, or throws the OperatorError for a conflict or rejection. */
export function requireAccepted(outcome: CommitOutcome, locate: SourceLocator): CommitResult {
  switch (outcome.kind) {
    case "accepted":
      return { commit: outcome.commit, warnings: wireFindings(outcome.warnings, locate) };
    case "conflict":
      throw conflictError(outcome.head);
    case "rejected": {
      const findings = wireFindings(outcome.findings, locate);
      const isTested = findings.some(({ rule, warning }) => rule === "test-failed" && !warning);
      const message = `refused: ${formatFindingCounts(findings)}; nothing was written`;
      throw (
        guardRefusalOf(findings) ??
        liveEditRefusalOf(findings) ??
        new OperatorError("invalid", message, {
          findings,
          ...(isTested && { hint: OVERRIDE_HINT }),
        })
      );
    }
  }
}

function liveEditRefusalOf(findings: readonly FindingLine[]): OperatorError | undefined {
  if (!findings.some(({ rule }) => rule === "live-edit")) return undefined;
  const reason = "this would undo labels or modes that were changed live";
  return new OperatorError("refused", `${reason}; nothing was written`, {
    reason,
    findings,
    hint: "add them to your files, or overwrite them with --allow-drift REASON",
  });
}

/** Returns the flow guard's refusal, if nothing else has rejected a commit. */
export function guardRefusalOf(findings: readonly FindingLine[]): OperatorError | undefined {
  const rules = findings.flatMap(({ rule, warning }) => (warning ? [] : [rule]));
  const isGuards = rules.length > 0 && rules.every(isGuardRule);
  return isGuards ? flowRefusal(rules.includes("flow-denied"), { findings }) : undefined;
}

/** True for the rule of a finding of the flow guard. */
export function isGuardRule(rule: string): boolean {
  return rule === "flow-denied" || rule === "flow-unknown";
}
