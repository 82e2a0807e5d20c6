import type { FindingRule } from "../finding.ts";

/** Callback that records one admission finding. `advice` says how to edit a document that is too large. */
export type AddFinding = (
  path: string,
  rule: FindingRule,
  message: string,
  advice?: string,
) => void;

/** Joins a prefix, which may be empty, and a path below it. */
export function joinPath(prefix: string, path: string): string {
  return prefix === "" ? path : `${prefix}.${path}`;
}
