import type { WaitingCommit } from "@ringwall/wire";
import { sanitizeControlCharacters } from "./sanitize.ts";
import { timeText } from "./time.ts";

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

/** Describes the commit that awaits confirmation; empty if there is none. */
export function pendingCommitText(waiting: WaitingCommit | undefined): string {
  if (waiting?.commit === undefined) return "";
  const { inputs, author, confirmByUnixMs } = waiting.commit;
  const commit = `commit ${inputs?.configSequence ?? 0n} by ${sanitizeControlCharacters(author)}`;
  if (waiting.suspended) {
    return `${commit} was restored from a backup and may have been confirmed since, so it is not rolled back. Keep it with \`ringwall confirm\`, or undo it with \`ringwall confirm --reject\`.`;
  }
  return waiting.problem === ""
    ? `${commit} will be rolled back at ${timeText(isoTime(confirmByUnixMs))} unless it is confirmed: ringwall confirm`
    : `${commit} was not confirmed, and cannot be rolled back: ${sanitizeControlCharacters(waiting.problem)}`;
}

/** Formats Unix milliseconds as ISO 8601. */
export function isoTime(unixMs: bigint): string {
  return new Date(Number(unixMs)).toISOString();
}
