import { type Grant, isoTime, timeText } from "@ringwall/client";
import { deadlineText } from "@ringwall/rendered";

/** Converts a grant to its `--json` form. */
export function grantJson<Given extends Grant>({ expiresUnixS, ...rest }: Given) {
  return { ...rest, expires: deadlineText(expiresUnixS) };
}

/** Says what a grant allows: `web-1 to db-1 on 5432/tcp`. */
export function accessText({ from, to, port }: Grant): string {
  return `${from} to ${to} on ${port}`;
}

/** Formats a deadline and the time that is left: `2027-03-01 18:00:00 UTC, in 1h 59m`. */
export function endText(expiresUnixS: number, nowMs: number): string {
  const seconds = Math.max(0, Math.ceil(expiresUnixS - nowMs / 1000));
  const parts = [
    [Math.floor(seconds / 86_400), "d"],
    [Math.floor(seconds / 3_600) % 24, "h"],
    [Math.floor(seconds / 60) % 60, "m"],
    [seconds % 60, "s"],
  ] as const;
  const first = parts.findIndex(([amount]) => amount > 0);
  const left = parts.slice(first, first + 2).filter(([amount]) => amount > 0);
  const time = `${timeText(isoTime(expiresUnixS * 1000))} UTC`;
  return first < 0 ? time : `${time}, in ${left.map((part) => part.join("")).join(" ")}`;
}
