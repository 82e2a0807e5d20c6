import { FAMILIES, type LiveTable, readTarget } from "@ringwall/nftables";
import type { FoundTable } from "../guest-backend.ts";
import { GUEST_SETS, mapName, readHolder } from "./bindings.ts";
import { SOURCES_CHAIN, waitingChain } from "./fixed-chains.ts";

/** Describes a full listing of the guests' table. */
export function describeFoundTable(live: LiveTable): FoundTable {
  const elements = (names: string[]) => names.flatMap((name) => live.members.get(name) ?? []);
  const holders = new Map(elements(Object.values(GUEST_SETS)).flatMap(readHolder));
  const maps = FAMILIES.map((family) => mapName("inbound", family));
  const openHolders = new Set<string>();
  for (const [address, chain] of elements(maps).flatMap(readTarget)) {
    const holder = holders.get(address);
    if (holder === undefined || chain !== waitingChain("inbound", "open")) continue;
    openHolders.add(holder);
    holders.delete(address);
  }
  const checksSources = live.rules.some(
    ({ chain, comment }) => chain === SOURCES_CHAIN && comment !== "",
  );
  return {
    isEnforcing: checksSources && !live.isDormant,
    holders,
    ...(openHolders.size > 0 && { openHolders }),
  };
}
