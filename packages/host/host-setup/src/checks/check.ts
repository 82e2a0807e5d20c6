import { abbreviateList } from "@ringwall/basics";

/** Result of a check: passed, needs attention, or broken. */
export type Verdict = "ok" | "warn" | "fail";

/** The outcome of one check. */
export interface Check {
  /** What was checked. */
  readonly subject: string;
  readonly verdict: Verdict;
  /** What was found. */
  readonly found: string;
  /** Shown to people instead of a long `found`. It is not part of the JSON. */
  readonly brief?: string;
  /** Set if it has no effect while the fleet has one host. It is not part of the JSON. */
  readonly isBetweenHosts?: true;
  /** Suggested fix; empty if none is needed. */
  readonly todo: string;
}

/** Builds a passed check. */
export function ok(subject: string, found: string): Check {
  return { subject, verdict: "ok", found, todo: "" };
}

/** Builds a check for something that works but needs attention. */
export function warn(subject: string, found: string, todo: string): Check {
  return { subject, verdict: "warn", found, todo };
}

/** Builds a warning about how other hosts see this one or its guests. */
export function warnBetweenHosts(subject: string, found: string, todo: string): Check {
  return { ...warn(subject, found, todo), isBetweenHosts: true };
}

/** Returns a check as it applies to a fleet of one host. */
export function forOneHost(check: Check): Check {
  if (!check.isBetweenHosts) return check;
  return ok(check.subject, `${check.found}; this matters only once a second host joins`);
}

/** Builds a failed check. */
export function fail(subject: string, found: string, todo: string): Check {
  return { subject, verdict: "fail", found, todo };
}

/** How many names or findings of one kind are shown. */
export const MAX_LISTED = 3;

/** Joins the first few names, and counts the rest. */
export function listed(names: readonly string[]): string {
  return abbreviateList(names, MAX_LISTED);
}
