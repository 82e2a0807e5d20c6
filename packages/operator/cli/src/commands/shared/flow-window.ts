import { MIN_FLOW_WINDOW_MS, SHORT_FLOW_WINDOW } from "@ringwall/client";
import { FLOW_DAYS } from "@ringwall/streams";
import { InvalidArgumentError, Option } from "commander";
import { readDuration } from "./options.ts";

const MAX_WINDOW_MS = FLOW_DAYS * 86_400_000;

/** `--since`: how far back to read observed flows, in milliseconds. `usual` is the default. */
export function sinceOption(usual: string): Option {
  return new Option("--since <time>", "how far back, at least 4m: 90m, 24h, 7d")
    .default(readDuration(usual), usual)
    .argParser(readSince);
}

/** `--since` of commands that check a change against observed flows. Its value is in milliseconds. */
export function flowWindowOption(): Option {
  return new Option(
    "--since <time>",
    `check against the flows of this window, 4m to ${FLOW_DAYS}d; does not shorten the ` +
      "version-keeper's --guard (default: 7d)",
  ).argParser(readWindow);
}

function readSince(text: string): number {
  const windowMs = readDuration(text);
  if (windowMs >= MIN_FLOW_WINDOW_MS) return windowMs;
  throw new InvalidArgumentError(`Write a longer time: ${SHORT_FLOW_WINDOW}.`);
}

function readWindow(text: string): number {
  const windowMs = readSince(text);
  if (windowMs <= MAX_WINDOW_MS) return windowMs;
  throw new InvalidArgumentError(
    `Write a time from 4m to ${FLOW_DAYS}d: flows are kept for ${FLOW_DAYS} days.`,
  );
}
