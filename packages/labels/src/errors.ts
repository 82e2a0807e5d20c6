/** Stable error codes. `selector-syntax` means that a selector is malformed or exceeds a limit. */
export type LabelsErrorCode = "selector-syntax";

/** The only error that this package throws. */
export class LabelsError extends Error {
  override readonly name = "LabelsError";
  readonly code: LabelsErrorCode;
  /** The message without the prefix `selector:`, to show beside an input field. */
  readonly reason: string;

  constructor(code: LabelsErrorCode, message: string, reason: string = message) {
    super(message);
    this.code = code;
    this.reason = reason;
  }
}
