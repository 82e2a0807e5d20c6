import {
  CLAIM_LIMIT,
  type HeadState,
  isBelow,
  predatesAcceptance,
  type VersionLog,
} from "@ringwall/streams";
import { type ClaimRequest, toHex } from "@ringwall/wire";

/** A claimed epoch further ahead of the clock than this is rejected as implausible. */
const MAX_MS_AHEAD = 24 * 60 * 60 * 1000;

/** How to resolve an agent's claimed version against the log. */
type ConflictVerdict =
  /** The claim is consistent with the log. */
  | { readonly kind: "fits"; readonly head: HeadState }
  /** The workload's head must move above the claimed version. */
  | { readonly kind: "move"; readonly head: HeadState; readonly toVersion: number }
  /** The claim is too far ahead of the log for a move, so the log must start a higher epoch. */
  | { readonly kind: "epoch"; readonly above: bigint }
  | {
      readonly kind: "refuse";
      readonly code: "not_found" | "refused" | "invalid" | "held";
      readonly message: string;
    };

/**
 * Evaluates an agent's claimed version against the log. A claim can change the log only if its inputs
 * are not newer than the head's. An agent that is ahead must wait for the log to catch up.
 */
export function evaluateConflict(
  has: ClaimRequest,
  log: VersionLog,
  nowUnixMs: number,
): ConflictVerdict {
  const { workload, inputs } = has;
  const head = log.heads.get(workload);
  if (inputs === undefined || has.digest.length !== 32 || has.version === 0n) {
    const message = `the version report for ${workload} lacks its commit, digest or version`;
    return { kind: "refuse", code: "invalid", message };
  }
  if (head === undefined || head.digest === "") {
    const what = head === undefined ? "has no version" : `was removed at version ${head.version}`;
    return { kind: "refuse", code: "not_found", message: `workload ${workload} ${what}` };
  }
  if (isBelow(log.inputs, inputs) || log.isBatchOpen || log.waiting.has(workload)) {
    const message = `the policy of ${workload} is from a newer commit or registry than the version-keeper has processed; try again later`;
    return { kind: "refuse", code: "refused", message };
  }
  if (has.epoch > log.epoch) return evaluateEpoch(has, nowUnixMs);
  return has.epoch < log.epoch ? { kind: "fits", head } : evaluateVersion(has, head, log);
}

function evaluateEpoch(has: ClaimRequest, nowUnixMs: number): ConflictVerdict {
  const allowed = BigInt(Math.trunc(nowUnixMs) + MAX_MS_AHEAD);
  if (has.epoch <= allowed) return { kind: "epoch", above: has.epoch };
  const message = `the agent of ${has.workload} reports policy epoch ${has.epoch}, the highest plausible one is ${allowed}`;
  return { kind: "refuse", code: "held", message };
}

function evaluateVersion(has: ClaimRequest, head: HeadState, log: VersionLog): ConflictVerdict {
  const allowed = BigInt(head.version + CLAIM_LIMIT);
  if (has.version > allowed) {
    if (predatesAcceptance(has.inputs, log.inputs)) return { kind: "epoch", above: has.epoch };
    const message = `the agent of ${has.workload} reports policy version ${has.version}, the highest plausible one is ${allowed}`;
    return { kind: "refuse", code: "held", message };
  }
  const version = Number(has.version);
  const differs = version === head.version && toHex(has.digest) !== head.digest;
  return version > head.version || differs
    ? { kind: "move", head, toVersion: version + 1 }
    : { kind: "fits", head };
}
