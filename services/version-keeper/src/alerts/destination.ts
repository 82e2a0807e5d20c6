import type { AlertSinkSpec } from "@ringwall/policy";
import { ALERT_FORMATS, type AlertFormat } from "@ringwall/wire";

/** Where a sink's notifications go, and in which form. */
export interface Destination {
  /** An AlertSink's `url`. */
  readonly url: string;
  readonly format: AlertFormat;
}

/** Returns the stored form of a destination: its URL, after `FORMAT+` unless that is the default. */
export function encodeDestination({ url, format = "ringwall" }: AlertSinkSpec): string {
  return format === "ringwall" ? url : `${format}+${url}`;
}

/** Reverses `encodeDestination`. */
export function decodeDestination(stored: string): Destination {
  const format = ALERT_FORMATS.find((each) => stored.startsWith(`${each}+`));
  if (format === undefined) return { url: stored, format: "ringwall" };
  return { url: stored.slice(format.length + 1), format };
}
