/** Error categories. The CLI maps each to an exit code. */
export type OperatorErrorCode =
  | "usage"
  | "invalid"
  | "transport"
  | "denied"
  | "refused"
  | "not-converged"
  | "interrupted";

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
  readonly findings?: readonly FindingLine[];
  /** Additional fields for the `--json` error document. */
  readonly data?: Readonly<Record<string, unknown>>;
  /** Detail lines printed below the message. */
  readonly lines?: readonly string[];
}

/** The error type of this package and of the CLI. */
export class OperatorError extends Error {
  override readonly name = "OperatorError";
  readonly code: OperatorErrorCode;
  readonly details: OperatorErrorDetails;

  constructor(code: OperatorErrorCode, message: string, details: OperatorErrorDetails = {}) {
    super(message);
    this.code = code;
    this.details = details;
  }
}

/** Returns the message of any thrown value. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
