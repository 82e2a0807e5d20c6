import { FAMILIES, isJsonObject, TableDriver } from "@ringwall/nftables";
import type { KernelElement } from "../kernel/elements.ts";
import { nameSetName } from "../kernel/name-sets.ts";

const ADOPTION_MS = 2 * 3_600_000;
/** For more patterns, one listing of all sets is cheaper, although it includes the peers. */
const MAX_SINGLE_LISTINGS = 8;

/** Reads the addresses that a table has for each pattern. They last for two more hours at most. */
export async function readNameSets(
  nft: readonly string[],
  table: string,
  patterns: readonly string[],
): Promise<Map<string, KernelElement[]>> {
  const { lister } = new TableDriver({ table, nft });
  const all = patterns.length > MAX_SINGLE_LISTINGS ? lister.listSets() : undefined;
  const found = new Map<string, KernelElement[]>();
  for (const pattern of patterns) {
    for (const family of FAMILIES) {
      const set = nameSetName(pattern, family);
      const listed =
        all === undefined ? await lister.listElements(set) : (await all)?.members.get(set);
      if (listed?.length)
        found.set(pattern, listed.flatMap(readElement).concat(found.get(pattern) ?? []));
    }
  }
  return found;
}

/** Parses a listed element of a name set. Empty for a foreign or expired one. */
export function readElement(listed: unknown): KernelElement[] {
  if (!isJsonObject(listed) || !isJsonObject(listed.elem)) return [];
  const { val: address, expires } = listed.elem;
  if (typeof address !== "string" || typeof expires !== "number" || expires === 0) return [];
  return [{ address, lifetimeMs: Math.min(ADOPTION_MS, 1000 * expires) }];
}
