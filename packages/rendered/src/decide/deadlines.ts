/** When a rule with a deadline ends, for a reader that is not sure of the time. */
import { RuleAction } from "@ringwall/wire";
import type { DecisionRule } from "./decide.ts";

/** The earliest and the latest Unix time that it may be now. */
export interface TimeBounds {
  readonly earliestMs: number;
  /** Infinite if the reader's clock is known to be behind, but not by how much. */
  readonly latestMs: number;
}

/** Tells the time for deadlines. */
export interface DeadlineClock {
  read(): TimeBounds;
  /** Calls `changed` when the bounds jump. Returns a function that stops watching. */
  watch(changed: () => void): () => void;
}

type TimedRule = Pick<DecisionRule, "action" | "expiresUnixS">;

/**
 * Returns how long a rule still applies: infinite without a deadline, and at most 0 once it has ended.
 * Doubt never opens access, so a deny rule goes by the earliest time, and any other by the latest.
 */
export function remainingMs({ action, expiresUnixS }: TimedRule, now: TimeBounds): number {
  if (!expiresUnixS) return Number.POSITIVE_INFINITY;
  return expiresUnixS * 1000 - (action === RuleAction.DENY ? now.earliestMs : now.latestMs);
}

/** True if a rule no longer applies. */
export function hasEnded(rule: TimedRule, now: TimeBounds): boolean {
  return remainingMs(rule, now) <= 0;
}

/** Formats a deadline as a document writes it: `2027-03-01T18:00:00Z`. */
export function deadlineText(unixS: number): string {
  return `${new Date(unixS * 1000).toISOString().slice(0, 19)}Z`;
}
