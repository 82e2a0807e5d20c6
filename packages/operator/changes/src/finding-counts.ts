import { count, type FindingLine } from "@ringwall/basics";

/** Formats finding counts, such as "2 errors" or "1 error and 3 warnings". */
export function formatFindingCounts(findings: readonly FindingLine[]): string {
  const warnings = findings.filter((finding) => finding.warning).length;
  const errors = findings.length - warnings;
  return warnings === 0
    ? count(errors, "error")
    : `${count(errors, "error")} and ${count(warnings, "warning")}`;
}
