import { abbreviateFinding, type FindingLine } from "@ringwall/basics/operator-error";
import { fileText } from "@ringwall/policy/paths";
import type { Paint } from "./paint.ts";

/** Orders findings by file, then line, then field path. */
export function compareFindings(a: FindingLine, b: FindingLine): number {
  if (a.file !== b.file) return a.file < b.file ? -1 : 1;
  if (a.line !== b.line) return a.line - b.line;
  return a.path === b.path ? 0 : a.path < b.path ? -1 : 1;
}

/** One line per finding: `file:line: error[rule] path: message`. */
export function findingLines(findings: readonly FindingLine[], paint: Paint): string[] {
  return findings
    .map(abbreviateFinding)
    .sort(compareFindings)
    .map((finding) => {
      const place = placeOf(finding);
      const severity = finding.warning
        ? paint.yellow(`warning[${finding.rule}]`)
        : paint.red(`error[${finding.rule}]`);
      const path = finding.path === "" ? "" : ` ${finding.path}:`;
      const where = place === "" ? "" : `${paint.bold(place)}: `;
      return `${where}${severity}${path} ${finding.message}`;
    });
}

function placeOf({ file, line }: FindingLine): string {
  const document = fileText(file);
  if (document !== file) return line > 0 ? `${document}, line ${line}` : document;
  return line > 0 ? `${file}:${line}` : file;
}
