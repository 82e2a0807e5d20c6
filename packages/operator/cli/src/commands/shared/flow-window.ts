import { FLOW_DAYS } from "@ringwall/streams";
import { InvalidArgumentError, Option } from "commander";
import { readDuration } from "./options.ts";

/** Hosts need up to three minutes to report a flow, so a window must be longer than that. */
const MIN_WINDOW_MS = 4 * 60_000;
const MAX_WINDOW_MS = FLOW_DAYS * 86_400_000;

/** `--since` of commands that check a change against observed flows. Its value is in milliseconds. */
export function flowWindowOption(): Option {
  return new Option(
    "--since <time>",
    `check against the flows of this window, 4m to ${FLOW_DAYS}d; does not shorten the ` +
      "version-keeper's --guard (default: 7d)",
  ).argParser(readWindow);
}

function readWindow(text: string): number {
  const windowMs = readDuration(text);
  if (windowMs >= MIN_WINDOW_MS && windowMs <= MAX_WINDOW_MS) return windowMs;
  throw new InvalidArgumentError(
    `Write a time from 4m to ${FLOW_DAYS}d: hosts report flows within 3 minutes, and flows are kept for ${FLOW_DAYS} days.`,
  );
}
