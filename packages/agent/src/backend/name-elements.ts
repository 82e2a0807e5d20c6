/** Reads and writes the elements of name sets. */
import { formatIp, parseIp } from "@ringwall/addresses";
import { nameSetName, nameSets } from "@ringwall/domain-names";
import { FAMILIES, isJsonObject, type LiveTable, tableScript } from "@ringwall/nftables";
import { familyOf } from "../guests/table/bindings.ts";

export type ListedSets = Pick<LiveTable, "members"> | undefined;

/** Maps each listed address of a pattern to an element that expires at the same time. */
export function readNameElements(live: ListedSets, pattern: string): Map<string, string> {
  const elements = new Map<string, string>();
  for (const family of FAMILIES) {
    for (const listed of live?.members.get(nameSetName(pattern, family)) ?? []) {
      if (!isJsonObject(listed) || !isJsonObject(listed.elem)) continue;
      const { val, expires } = listed.elem;
      const groups = typeof val === "string" ? parseIp(val) : undefined;
      if (groups === undefined || typeof expires !== "number" || expires < 1) continue;
      const address = formatIp(groups);
      elements.set(address, `${address} timeout ${Math.floor(expires)}s`);
    }
  }
  return elements;
}

/**
 * Returns the script that declares the sets of each pattern with these elements. An `add element`
 * command would make nft read the sets of all tables.
 */
export function fillScript(
  table: string,
  elements: ReadonlyMap<string, readonly string[]>,
): string {
  const dynamicSets = [...elements].flatMap(([pattern, all]) =>
    nameSets([pattern]).flatMap(({ name, declaration }) => {
      const family = FAMILIES.find((each) => nameSetName(pattern, each) === name);
      const own = all.filter((element) => familyOf(element) === family).join(", ");
      return own === ""
        ? []
        : { name, declaration: declaration.replace(/}$/, `elements = { ${own} }; }`) };
    }),
  );
  return dynamicSets.length === 0 ? "" : tableScript({ name: table, dynamicSets });
}
