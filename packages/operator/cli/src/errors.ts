import { OperatorError, type OperatorErrorCode } from "@ringwall/basics";

/** Exit code of the process for each error code; 0 is success. */
export const EXIT_CODES: Readonly<Record<OperatorErrorCode, number>> = {
  usage: 2,
  invalid: 3,
  transport: 4,
  denied: 5,
  refused: 6,
  "not-converged": 7,
  interrupted: 130,
};

/** Returns the process exit code for a thrown error; 1 for unexpected errors. */
export function exitCodeOf(error: unknown): number {
  return error instanceof OperatorError ? EXIT_CODES[error.code] : 1;
}

/** Thrown to set the exit code after a command has printed its result. Prints no error. */
export class ExitStatus extends Error {
  readonly exitCode: number;

  constructor(exitCode: number) {
    super(`exit code ${exitCode}`);
    this.name = "ExitStatus";
    this.exitCode = exitCode;
  }
}
