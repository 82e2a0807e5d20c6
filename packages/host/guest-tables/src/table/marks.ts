/**
 * The packet marks with which the port table hands a frame to the guests' table, which cannot see
 * bridge ports. The guests' table clears them before routing and NAT.
 */
import { hash } from "node:crypto";
import { type BindingSet, verdictMap } from "@ringwall/nftables";
import type { Bindings, CompiledBinding } from "./bindings.ts";

const MARK_PREFIX = 0x5200_0000;
const MARK_COUNT = 0xff_ffff;
const ID_LENGTH = 16;

/** Marks a packet from a closed guest's unlisted link-local address to the host. */
export const TO_HOST_MARK: number = MARK_PREFIX + MARK_COUNT;

/** Marks a packet from the port of a guest that may use any source address. */
export const ANY_SOURCE_MARK: number = TO_HOST_MARK - 1;

/**
 * Marks a packet whose address has no binding, but whose bridge port is an open container's. Other programs
 * may see this mark and the next, so the bits that they use are clear.
 */
export const OPEN_PORT_MARK = 0x5300_0000;

/** Marks an open container's packet without a route back. It must stay on its bridge. */
export const UNROUTED_MARK = 0x5400_0000;

/** Marks a new port's packet on its way to the queue, where the hold tables clear it. */
export const HELD_MARK = 0x5500_0000;

/** Matches a broadcast or multicast frame. */
export const GROUP_FRAME = "meta pkttype { broadcast, multicast }";

/** Matches a frame that has the `mark` of a `ListedAddress`. */
export const MARKED_GROUP_FRAME: string = `meta mark & 0xff000000 == ${MARK_PREFIX} ${GROUP_FRAME}`;

/** The map from the `mark` of a `ListedAddress` to its inbound chain. */
export const MARK_MAP = "inbound_marks";

/** An address from the guests file. */
export interface ListedAddress extends CompiledBinding {
  readonly address: string;
  /** Stays the same for as long as the same guest holds the address. */
  readonly id: string;
  /** Marks the copy of a broadcast or multicast frame that goes to this guest's port. */
  readonly mark: number;
}

/** Returns the bound addresses that do not belong to pods. */
export function listedAddresses(bindings: Bindings): ListedAddress[] {
  const used = new Set([ANY_SOURCE_MARK - MARK_PREFIX]);
  return [...bindings]
    .filter(([, { isPod }]) => !isPod)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([address, binding]) => {
      const id = hash("sha256", `${binding.holder} ${address}`).slice(0, ID_LENGTH);
      let number = Number.parseInt(id.slice(0, 8), 16) % MARK_COUNT;
      while (used.has(number)) number = (number + 1) % MARK_COUNT;
      used.add(number);
      return { ...binding, address, id, mark: MARK_PREFIX + number };
    });
}

/** Returns `MARK_MAP`. */
export function markMap(bindings: Bindings): BindingSet {
  const targets = listedAddresses(bindings).map(
    ({ mark, inbound }) => [`${mark}`, inbound] as const,
  );
  return verdictMap(MARK_MAP, "meta mark", new Map(targets));
}
