import type { FindingLine } from "@ringwall/basics";
import { shadowFindings } from "@ringwall/client";
import { type DeclaredRepo, testedRepo } from "./declared-repo.ts";

/** Returns a repo's warnings, including one for each rule that an earlier rule shadows. */
export function warningsWithShadowed(repo: DeclaredRepo): FindingLine[] {
  return [...repo.warnings, ...testedRepo(repo).locate(shadowFindings(repo.documents))];
}
