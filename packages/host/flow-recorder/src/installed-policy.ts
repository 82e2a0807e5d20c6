import type { Canonical } from "@ringwall/rendered";
import type { BodyDigest, WorkloadPolicy } from "@ringwall/wire";

/** The policy whose verdicts a page of flows reports. */
export interface InstalledPolicy {
  readonly epoch: bigint;
  readonly digest: BodyDigest;
  readonly policy: Canonical<WorkloadPolicy>;
}
