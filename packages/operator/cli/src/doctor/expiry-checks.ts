import { utcText } from "@ringwall/basics";
import { EXPIRY_KINDS, type Expiry, findNearExpiries } from "@ringwall/bus/client";
import { type Check, ok } from "@ringwall/host-setup/check";
import { problemChecks } from "./problem-checks.ts";

/** Returns one check for each certificate, and one for credentials that have an expiry date. */
export function expiryChecks(expiries: readonly Expiry[], nowMs: number): Check[] {
  return expiries.flatMap((expiry) => {
    const { kind, atMs, server } = expiry;
    const problems = problemChecks({ expiries: findNearExpiries([expiry], nowMs) });
    const date = `${utcText(atMs)}${server ? ` (${server})` : ""}`;
    return problems.length > 0 ? problems : ok(EXPIRY_KINDS[kind].name, `valid until ${date}`);
  });
}
