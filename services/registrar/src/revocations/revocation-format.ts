import { isStringList, type JournalFormat } from "@ringwall/bus";

/** One fact in the revocation journal. Times are Unix milliseconds. */
export type JournalEntry =
  /** The keys of a workload were revoked by the REGISTRY record at `revision`. */
  | {
      readonly kind: "revoked";
      readonly workload: string;
      readonly keys: readonly string[];
      readonly revision: number;
      readonly timeMs: number;
    }
  /** An operator admitted the workload again with keys that had been revoked. */
  | { readonly kind: "readmitted"; readonly workload: string; readonly keys: readonly string[] }
  | { readonly kind: "token-revoked"; readonly key: string }
  /** The journal saw nothing in this period. `fromMs` is 0 for the time before the journal began. */
  | { readonly kind: "gap"; readonly fromMs: number; readonly toMs: number }
  /** Stands for a line that cannot be read, which may have been a revocation. */
  | { readonly kind: "damaged" };

/**
 * An entry is its own key, so a repeated fact moves to the end, and applying the entries in order
 * gives the current state.
 */
export const REVOCATIONS: JournalFormat<JournalEntry> = {
  name: "revocations.jsonl",
  bare: { keyOf: (entry) => JSON.stringify(entry), damaged: { kind: "damaged" } },
  isValue: (entry) => {
    switch (entry.kind) {
      case "revoked":
        return isStringList(entry.keys) && [entry.revision, entry.timeMs].every(Number.isFinite);
      case "readmitted":
        return isStringList(entry.keys);
      case "token-revoked":
        return typeof entry.key === "string";
      case "gap":
        return [entry.fromMs, entry.toMs].every(Number.isFinite);
      default:
        return false;
    }
  },
};

/** Holds one number: the time up to which the journal is complete. */
export const COMPLETE_UNTIL_FILE = "revocations.until";
