import { OperatorError } from "@ringwall/basics";
import { parseDuration } from "@ringwall/text-formats/duration";
import { parseInstant } from "@ringwall/text-formats/instant";

/** A period in Unix milliseconds. It includes `sinceMs` and ends before `untilMs`. */
export interface TimeRange {
  readonly sinceMs: number;
  readonly untilMs: number;
}

/** The range that includes every time. */
export const ALL_TIME: TimeRange = { sinceMs: 0, untilMs: Number.POSITIVE_INFINITY };

/** Tells users which forms `parseTime` accepts. */
export const TIME_HINT = "Write a time: 30m, 24h or 7d ago, or 2026-05-04T22:00 in UTC.";

/**
 * Parses a duration before `nowMs`, or an ISO 8601 date or time, into Unix milliseconds. A time
 * without an offset is in UTC, as the CLI prints it. Undefined if the text is invalid.
 */
export function parseTime(text: string, nowMs: number): number | undefined {
  const agoMs = parseDuration(text.replace(/ ago$/, ""));
  if (agoMs !== undefined) return Math.max(0, nowMs - agoMs);
  const instant = parseInstant(text);
  return instant && Math.max(0, instant.unixMs);
}

/** Builds a range whose missing ends are open. Throws OperatorError `usage` if it is empty. */
export function timeRange(sinceMs = ALL_TIME.sinceMs, untilMs = ALL_TIME.untilMs): TimeRange {
  if (sinceMs < untilMs) return { sinceMs, untilMs };
  throw new OperatorError("usage", "the time range must begin before it ends");
}

/** Returns whether a time is within a range. */
export function isInRange({ sinceMs, untilMs }: TimeRange, unixMs: bigint): boolean {
  return unixMs >= sinceMs && unixMs < untilMs;
}
