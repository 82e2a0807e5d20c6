import { type FindingLine, OperatorError, type OperatorErrorCode } from "@ringwall/basics";
import { DeclaredError, type DeclaredErrorCode, type Finding } from "@ringwall/declared";

const EXIT_OF: Readonly<Record<DeclaredErrorCode, OperatorErrorCode>> = {
  deploy_tree_invalid: "invalid",
  manifest: "invalid",
  target: "invalid",
  json: "invalid",
  rounds: "invalid",
  ledger: "refused",
  changed: "refused",
  transport: "transport",
};

const HINT_OF: Partial<Record<DeclaredErrorCode, string>> = {
  ledger: "the ledger lists the files that may be deleted; restore it, or pull and apply again",
  changed: "run `ringwall plan` again, then apply the new plan",
};

/**
 * Runs `work` and converts a DeclaredError to an OperatorError, prefixing finding paths with `folder`.
 */
export async function asOperatorError<Result>(
  folder: string,
  work: () => Result | Promise<Result>,
): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof DeclaredError)) throw error;
    const hint = HINT_OF[error.code];
    throw new OperatorError(EXIT_OF[error.code], error.message, {
      ...(hint === undefined ? {} : { hint }),
      ...(error.findings.length === 0
        ? {}
        : { findings: error.findings.map((finding) => findingLine(folder, finding)) }),
    });
  }
}

/**
 * Converts a declared-tree finding for display. Paths outside `targets/` get the prefix `folder`.
 */
export function findingLine(folder: string, finding: Finding): FindingLine {
  return {
    file: finding.path.startsWith("targets/") ? finding.path : `${folder}${finding.path}`,
    line: finding.line ?? 0,
    path: "",
    rule: finding.code,
    message: finding.message,
    warning: false,
  };
}
