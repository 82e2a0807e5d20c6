import { EXPIRY_KINDS, type Expiry, isExpiring } from "@ringwall/bus/client";
import { count, timeText } from "@ringwall/client";
import { type Check, fail, ok, warn } from "./check.ts";

const DAY_MS = 86_400_000;

/** Returns one check for each certificate, and one for credentials that have an expiry date. */
export function expiryChecks(expiries: readonly Expiry[], nowMs: number): Check[] {
  return expiries.map(({ kind, atMs, server }) => {
    const { name, renewal } = EXPIRY_KINDS[kind];
    const date = `${timeText(new Date(atMs).toISOString())}${server ? ` (${server})` : ""}`;
    if (atMs <= nowMs) return fail(name, `expired ${date}`, renewal);
    if (!isExpiring({ kind, atMs }, nowMs)) return ok(name, `valid until ${date}`);
    const days = Math.floor((atMs - nowMs) / DAY_MS);
    const left = days === 0 ? "less than a day" : count(days, "day");
    return warn(name, `${left} left, until ${date}`, renewal);
  });
}
