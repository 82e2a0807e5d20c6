import { hash } from "node:crypto";
import { toCidrs } from "@ringwall/addresses";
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

/** Returns `GuestAck.fleetAddressesDigest`, in hex. */
export function fleetAddressesDigest({
  all,
  nodes,
}: Readonly<Record<"all" | "nodes", Iterable<string>>>): string {
  const textOf = (list: Iterable<string>) => [...new Set(toCidrs([...list]))].sort().join();
  return hash("sha256", `${textOf(all)};${textOf(nodes)}`);
}
