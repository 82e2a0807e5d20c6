/** The kernel's events about links, addresses and routes. The groups are from linux/rtnetlink.h. */
import { HEADER_BYTES, typeOf } from "@ringwall/netlink";
import { FAMILY, MESSAGE } from "../rtnetlink/dump.ts";

/** What an event is about. `fdb` is the forwarding database of a bridge or a VXLAN device. */
export type NetworkPart = "link" | "address" | "route" | "fdb";

/** The RTNLGRP_ groups of each part. */
export const GROUPS: Readonly<Record<NetworkPart, readonly number[]>> = {
  link: [1],
  address: [5, 9],
  route: [7, 11, 32],
  fdb: [3],
};

/** Returns the part that an event has changed, if any. Throws if the event is malformed. */
export function partOf(event: Buffer): NetworkPart | undefined {
  switch (typeOf(event)) {
    case MESSAGE.newLink:
    case MESSAGE.deleteLink:
      return "link";
    case MESSAGE.newAddress:
    case MESSAGE.deleteAddress:
      return "address";
    // Deleting a next hop deletes its IPv4 routes without an event, so next hops count as routes.
    case MESSAGE.newNextHop:
    case MESSAGE.deleteNextHop:
    case MESSAGE.newRoute:
    case MESSAGE.deleteRoute:
      return "route";
    // The forwarding database shares its events with ARP, whose entries change all the time.
    case MESSAGE.newNeighbour:
    case MESSAGE.deleteNeighbour:
      return event.readUInt8(HEADER_BYTES) === FAMILY.bridge ? "fdb" : undefined;
    default:
      return undefined;
  }
}
