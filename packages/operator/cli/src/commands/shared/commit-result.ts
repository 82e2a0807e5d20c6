import type { FindingLine } from "@ringwall/basics";
import { isoTime, shortHex, timeText } from "@ringwall/client";
import { type CommitAccepted, toHex } from "@ringwall/wire";
import { findingLines } from "../../output/findings.ts";
import type { Session } from "../../session.ts";

/** Converts a commit to its `--json` form. */
export function commitJson(commit: CommitAccepted) {
  return {
    id: toHex(commit.inputs?.commitId ?? new Uint8Array()),
    sequence: commit.inputs?.configSequence ?? 0n,
    generation: commit.inputs?.generation ?? 0n,
    ...(commit.confirmByUnixMs === 0n ? {} : { confirmBy: isoTime(commit.confirmByUnixMs) }),
  };
}

/** Formats a commit for display, with its number and short id. */
export function commitText(commit: CommitAccepted): string {
  const { inputs } = commit;
  return inputs === undefined
    ? "commit"
    : `commit ${inputs.configSequence} (${shortHex(inputs.commitId)})`;
}

/** Formats the confirmation deadline. Returns no lines if the commit needs no confirmation. */
export function confirmLines({ confirmByUnixMs }: CommitAccepted): string[] {
  if (confirmByUnixMs === 0n) return [];
  const time = timeText(isoTime(confirmByUnixMs));
  return [`will be rolled back at ${time} (UTC) unless you run: ringwall confirm`];
}

/** Prints warnings to stderr, except with `--json`, where the result document includes them. */
export function showWarnings(session: Session, warnings: readonly FindingLine[]): void {
  if (session.out.json) return;
  for (const line of findingLines(warnings, session.out.paint)) session.out.note(line);
}
