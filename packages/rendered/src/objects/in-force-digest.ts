import { hash } from "node:crypto";
import type { WorkloadPolicy } from "@ringwall/wire";
import type { Canonical } from "../brand.ts";
import { bodyDigest } from "../digest.ts";

/** Returns `GuestClaim.inForce`, in hex, for a guest with this policy and these addresses. */
export function inForceDigest(
  policy: Canonical<WorkloadPolicy>,
  addresses: readonly string[],
): string {
  return hash("sha256", [bodyDigest(policy), ...addresses].join());
}
