import { isoTime } from "@ringwall/basics";
import { PROBLEMS, waitingText } from "@ringwall/problems";
import type { WaitingCommit } from "@ringwall/wire";

/** Converts the commit that awaits confirmation to its `--json` form; null if there is none. */
export function pendingCommitJson(waiting: WaitingCommit | undefined) {
  if (waiting?.commit === undefined) return null;
  const { inputs, author, message, confirmByUnixMs } = waiting.commit;
  return {
    sequence: inputs?.configSequence ?? 0n,
    author,
    message,
    confirmBy: isoTime(confirmByUnixMs),
    problem: waiting.problem,
    ...(waiting.suspended && { suspended: true }),
  };
}

/** Describes the commit that awaits confirmation, and how to confirm it; empty if there is none. */
export function pendingCommitText(waiting: WaitingCommit | undefined): string {
  const text = waitingText(waiting);
  if (text === "" || waiting === undefined) return "";
  if (waiting.suspended) return `${text}; ${PROBLEMS.waiting.remedy}`;
  return waiting.problem === "" ? `${text}: ringwall confirm` : text;
}
