import { RingwallError } from "@ringwall/basics";
import type { Finding } from "./finding.ts";

/**
 * Error codes of this package.
 * - `deploy_tree_invalid`: the tree cannot be rendered; `findings` lists every problem
 * - `manifest`, `target`: the manifest or target file is invalid; `findings` gives the locations
 * - `json`: invalid JSON
 * - `ledger`: the ledger is invalid or belongs to another environment
 * - `rounds`: a pull did not converge
 * - `transport`: a tree could not be read or written completely
 * - `changed`: the live configuration changed after it was read
 */
export type DeclaredErrorCode =
  | "deploy_tree_invalid"
  | "manifest"
  | "target"
  | "json"
  | "ledger"
  | "rounds"
  | "transport"
  | "changed";

/** This package's only error class. Its message and findings never contain values from files. */
export class DeclaredError extends RingwallError<DeclaredErrorCode> {
  override readonly name = "DeclaredError";
  readonly findings: readonly Finding[];

  constructor(code: DeclaredErrorCode, message: string, findings: readonly Finding[] = []) {
    super(code, message);
    this.findings = findings;
  }
}
