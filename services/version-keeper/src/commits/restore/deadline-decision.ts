/**
 * Decides about the deadline of a commit that was awaiting confirmation when CONFIG was read.
 * Instances can know different things, so the less one knows, the longer it waits for another to
 * commit first.
 */
import type { Outcome } from "./confirmation-journal.ts";

const UNCONFIRMED_DELAY_MS = 5_000;
const UNKNOWN_DELAY_MS = 15_000;

/** What to commit about a deadline. */
export type DeadlineDecision =
  /** Nothing was lost, so the deadline runs without a commit. */
  | { readonly kind: "unchanged" }
  /** The commit was confirmed. Its deadline is suspended at once. */
  | { readonly kind: "confirmed" }
  /** The commit was restored, and was unconfirmed at the last stop. Its deadline stays. */
  | { readonly kind: "unconfirmed"; readonly delayMs: number }
  /** The commit was restored, and may have been confirmed. Its deadline is suspended. */
  | { readonly kind: "unknown"; readonly delayMs: number };

/** Decides from the journal's outcome for the commit, and from whether it came from a backup. */
export function decideDeadline(
  outcome: Outcome | undefined,
  isFromBackup: boolean,
): DeadlineDecision {
  if (outcome === "confirmed") return { kind: "confirmed" };
  if (!isFromBackup) return { kind: "unchanged" };
  if (outcome === "unconfirmed") return { kind: "unconfirmed", delayMs: UNCONFIRMED_DELAY_MS };
  return { kind: "unknown", delayMs: UNKNOWN_DELAY_MS };
}
