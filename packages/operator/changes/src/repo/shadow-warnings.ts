import type { FindingLine } from "@ringwall/basics";
import { endedRuleFindings, shadowFindings } from "@ringwall/client";
import { memoize } from "@ringwall/wire";
import { type DeclaredRepo, testedRepo } from "./declared-repo.ts";

/** Returns a repo's warnings, including one for each rule that has ended or that an earlier rule shadows. */
export const warningsWithShadowed: (repo: DeclaredRepo) => readonly FindingLine[] = memoize(
  (repo) => [
    ...repo.warnings,
    ...testedRepo(repo).locate([
      ...shadowFindings(repo.documents),
      ...endedRuleFindings(repo.documents, Date.now()),
    ]),
  ],
);
