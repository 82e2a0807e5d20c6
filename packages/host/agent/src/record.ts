import type { Canonical } from "@ringwall/rendered";
import type { BodyDigest, Inputs, WorkloadPolicy } from "@ringwall/wire";

/** A policy with the metadata that an agent stores for it. */
export interface PolicyRecord {
  /** Id of the workload that the policy is for. */
  readonly workload: string;
  /** Epoch of the version log when it was pushed. */
  readonly epoch: bigint;
  /** Digest of its body. */
  readonly digest: BodyDigest;
  /** The config and registry state that the policy was rendered from, as of the push. */
  readonly inputs: Inputs | undefined;
  /** The policy. Its version is only comparable within one epoch. */
  readonly policy: Canonical<WorkloadPolicy>;
}

/** Maximum number of refused digests that are remembered. */
export const MAX_REFUSED_DIGESTS = 4;

/**
 * Adds a digest as the newest entry of the refused list, evicting the oldest if the list is full.
 */
export function rememberRefused(
  refused: readonly BodyDigest[],
  digest: BodyDigest,
): readonly BodyDigest[] {
  return [...refused.filter((known) => known !== digest), digest].slice(-MAX_REFUSED_DIGESTS);
}
