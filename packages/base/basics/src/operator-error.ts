import { abbreviateMessage } from "./abbreviate.ts";
import { RingwallError, type RingwallErrorOptions } from "./ringwall-error.ts";

/** Error categories. The CLI maps each to an exit code. */
export type OperatorErrorCode =
  "usage" | "invalid" | "transport" | "denied" | "refused" | "not-converged" | "interrupted";

/** A validation error or warning at a position in a file, in display and JSON form. */
export interface FindingLine {
  readonly file: string;
  /** 1-based line number; 0 if unknown. */
  readonly line: number;
  /** Path inside the document; empty when it concerns the whole document. */
  readonly path: string;
  /** Stable rule name. */
  readonly rule: string;
  readonly message: string;
  readonly warning: boolean;
}

/** Additional information shown with an error message. */
export interface OperatorErrorDetails {
  /** A one-line suggestion for what to do next. */
  readonly hint?: string;
  /** The flags that let the same command go ahead. The CLI then shows that command instead of `hint`. */
  readonly goAhead?: string;
  /** The message without a prefix or an outcome, for a caller that shows it in its own context. */
  readonly reason?: string;
  readonly findings?: readonly FindingLine[];
  /** Additional fields for the `--json` error document. */
  readonly data?: Readonly<Record<string, unknown>>;
  /** Detail lines printed below the message. */
  readonly lines?: readonly string[];
}

/** The failure of something that an operator asked for, in the CLI or the console. */
export class OperatorError extends RingwallError<OperatorErrorCode> {
  override readonly name = "OperatorError";
  readonly details: OperatorErrorDetails;

  constructor(
    code: OperatorErrorCode,
    message: string,
    { cause, ...details }: OperatorErrorDetails & RingwallErrorOptions = {},
  ) {
    super(code, abbreviateMessage(message), { hint: details.hint, cause });
    const findings = details.findings?.map(abbreviateFinding);
    this.details = findings ? { ...details, findings } : details;
  }
}

/** Shortens the huge keys and values that a finding quotes. */
export function abbreviateFinding(finding: FindingLine): FindingLine {
  return {
    ...finding,
    path: abbreviateMessage(finding.path),
    message: abbreviateMessage(finding.message),
  };
}
