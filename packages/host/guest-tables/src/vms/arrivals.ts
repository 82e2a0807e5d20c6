/** The rules of the guests' table for an enforced VM of another host, which this host lists because it may move here. */
import { type Chain, DIRECTIONS, regularChain } from "@ringwall/nftables";
import type { GuestTable } from "../guest-backend.ts";
import { waitingChain } from "../table/fixed-chains.ts";
import { GUEST_LINKS, type Perimeter } from "../table/perimeter.ts";

export function arrivingAddresses({ bindings, vms }: GuestTable): string[] {
  return [...bindings].flatMap(([address, { workload, rules }]) =>
    rules === "closed" && vms?.get(workload) === "arriving" ? address : [],
  );
}

/** Closes it on a routed link, and lets this host's guests call it elsewhere. The port table closes it on a bridge. */
export function arrivalChains({ uplinks }: Perimeter): Chain[] {
  return DIRECTIONS.map((direction) => {
    const link = direction === "outbound" ? "iif" : "oif";
    return regularChain(waitingChain(direction, "arriving"), [
      ...uplinks.map((name) => `${link}name "${name}" accept comment "uplink"`),
      ...GUEST_LINKS.map(
        (match) =>
          `${match.replaceAll("iif", link)} goto ${waitingChain(direction, "closed")} comment "guest interface"`,
      ),
      'accept comment "not on a routed link"',
    ]);
  });
}
