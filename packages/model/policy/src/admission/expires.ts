import { deadlineText } from "@ringwall/rendered/decide";
import { parseDuration } from "@ringwall/text-formats/duration";
import { parseInstant } from "@ringwall/text-formats/instant";
import { rightForm } from "../documents/right-forms.ts";
import type { RuleSpec } from "../model.ts";
import type { AddFinding } from "./add-finding.ts";

/** A policy holds a deadline in 32 bits. */
const YEARS = { first: 2000, last: 2099 };

/** Checks a rule's deadline. One that has passed is valid, so that time alone never breaks a tree. */
export function checkExpires(
  { expires }: RuleSpec,
  path: string,
  note: AddFinding,
  nowMs?: number,
): void {
  const problem = expires === undefined ? undefined : expiresProblem(expires, nowMs);
  if (problem !== undefined) note(path, "expires", problem);
}

/** Says why a text is no deadline, and what to write. With `nowMs`, it converts a duration. */
export function expiresProblem(text: string, nowMs?: number): string | undefined {
  const write = (unixMs: number) => `write expires: ${deadlineText(Math.floor(unixMs / 1000))}`;
  const example = `write a time with a zone, such as ${rightForm("expires")}`;
  const durationMs = parseDuration(text);
  if (durationMs !== undefined) {
    const advice = nowMs === undefined ? example : write(nowMs + durationMs);
    return `"${text}" is a duration, which every apply would start again; ${advice}`;
  }
  const instant = parseInstant(text);
  if (instant === undefined) return `"${text}" is not a time; ${example}`;
  const year = new Date(instant.unixMs).getUTCFullYear();
  if (year < YEARS.first || year > YEARS.last)
    return `"${text}" is not between the years ${YEARS.first} and ${YEARS.last}; omit expires for a rule that never ends`;
  if (instant.hasZone) return undefined;
  return `"${text}" has no time zone; ${write(instant.unixMs)} for UTC, or put your offset, such as +01:00, in place of the Z`;
}
