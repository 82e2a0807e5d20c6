import { mayStayDenied, natsTraffic, type Release } from "@ringwall/host-table";
import type { GuestTable } from "../guest-backend.ts";
import { checkAddress } from "../table/bindings.ts";

/** Returns the releases that a change of the guests' table brings. */
export function guestReleases(
  before: GuestTable | undefined,
  after: GuestTable,
  natsPorts: readonly number[] | undefined,
): Release[] {
  const releases: Release[] = [];
  for (const [address, { rules }] of before?.bindings ?? []) {
    const next = after.bindings.get(address)?.rules;
    if (typeof rules === "string" || next === undefined || next === "open") continue;
    const [from, to] = [rules.policy, next === "closed" ? undefined : next.policy];
    if (!mayStayDenied(from, to)) continue;
    const spared = { inbound: natsTraffic(natsPorts), outbound: [] };
    releases.push({
      workload: "guest",
      addresses: new Set([checkAddress(address)]),
      from,
      to,
      spared,
    });
  }
  return releases;
}
