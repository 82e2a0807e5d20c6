import { copyInputs } from "@ringwall/streams";
import { EnforcementMode, type Hello } from "@ringwall/wire";
import { mergeHelloRefusals, type Refusals } from "./refusals.ts";
import { SyncState, toPolicyVersion } from "./sync-state.ts";

/**
 * Builds a workload's initial sync state from a Hello or a guest's claim. `known` holds refusals
 * from other sources. `isLate` marks a Hello that another gateway may have answered first.
 */
export function initialSyncState(claim: Hello, known: Refusals, isLate: boolean): SyncState {
  const has = toPolicyVersion(claim.epoch, claim.appliedVersion, claim.digest);
  const enforces = claim.mode === EnforcementMode.ENFORCED;
  return new SyncState({
    has,
    inputs: copyInputs(claim.inputs),
    enforces,
    isPlaceLost: enforces && (claim.unstoredInForce || claim.inputs === undefined),
    refusals: mergeHelloRefusals(known, claim, has.digest),
    lastError: claim.refusedDetail,
    // The gateway that first got a late Hello may have pushed, and the host may have refused.
    // Send a snapshot, because a refused snapshot is not retried.
    needsSnapshot: isLate || (has.version > 0 && has.digest === ""),
  });
}
