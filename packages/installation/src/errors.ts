import type { FindingLine } from "@ringwall/client";

/** Error categories of this package. The CLI maps each to an exit code. */
export type SetupErrorCode = "usage" | "invalid" | "transport" | "denied" | "refused";

/** Additional information shown with an error message. */
export interface SetupErrorDetails {
  /** A one-line suggestion for what to do next. */
  readonly hint?: string;
  readonly findings?: readonly FindingLine[];
  /** The last lines of a log. */
  readonly lines?: readonly string[];
}

/** The error type of this package. */
export class SetupError extends Error {
  override readonly name = "SetupError";
  readonly code: SetupErrorCode;
  readonly details: SetupErrorDetails;

  constructor(code: SetupErrorCode, message: string, details: SetupErrorDetails = {}) {
    super(message);
    this.code = code;
    this.details = details;
  }
}

/** Reads the `code` of a system error such as `EACCES`; undefined for anything else. */
export function systemCode(error: unknown): string | undefined {
  if (!(error instanceof Error) || !("code" in error)) return undefined;
  return typeof error.code === "string" ? error.code : undefined;
}
