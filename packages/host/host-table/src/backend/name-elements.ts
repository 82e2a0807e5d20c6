/** Reads and writes the elements of name sets. */
import { parseIp } from "@ringwall/addresses";
import { formatElement, nameSetName, nameSets, readElement } from "@ringwall/domain-names";
import { FAMILIES, familyOf, type LiveTable, tableScript } from "@ringwall/nftables";

export type ListedSets = Pick<LiveTable, "members"> | undefined;

/** Returns the listed elements of a pattern, each with a timeout. */
export function readNameElements(live: ListedSets, pattern: string): string[] {
  return FAMILIES.flatMap((family) => live?.members.get(nameSetName(pattern, family)) ?? [])
    .flatMap(readElement)
    .map(formatElement);
}

/** Returns the last element of each address. A damaged set can hold other values, which are left out. */
export function byAddress(elements: readonly string[]): Map<string, string> {
  const entries = elements.map((element) => [element.replace(/ .*/, ""), element] as const);
  return new Map(entries.filter(([address]) => parseIp(address) !== undefined));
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
