import { parseTime, TIME_HINT } from "@ringwall/client";
import { InvalidArgumentError } from "commander";

/** Parses a duration before now, or an exact time, into Unix milliseconds. */
export function readTime(text: string): number {
  const unixMs = parseTime(text, Date.now());
  if (unixMs === undefined) throw new InvalidArgumentError(TIME_HINT);
  return unixMs;
}
