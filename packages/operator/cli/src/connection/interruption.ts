import { setImmediate as turn } from "node:timers/promises";
import { OperatorError } from "@ringwall/basics";
import { count } from "@ringwall/client";

/** Builds the error for an interrupted command. `done` is the number of completed writes. */
export function interruptedError(done = 0): OperatorError {
  return done === 0
    ? new OperatorError("interrupted", "interrupted; nothing was changed")
    : new OperatorError("interrupted", `interrupted after ${count(done, "change")}`, {
        hint: "completed changes are kept; run the command again for the rest",
        data: { changes: done },
      });
}

/**
 * Throws if Ctrl-C has been pressed. Call it directly before every write. It yields to the event
 * loop first, because Node delivers a signal that arrives during synchronous work only then.
 */
export async function stopIfInterrupted(interrupted: AbortSignal, done = 0): Promise<void> {
  // Yield twice: the current loop iteration may have polled for signals before the work began.
  await turn();
  await turn();
  if (interrupted.aborted) throw interruptedError(done);
}
