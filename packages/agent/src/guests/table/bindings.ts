/** The maps and sets that have one element for each bound address. */
import { formatIp, isMappedIpv4, parseIp } from "@ringwall/addresses";
import type { FlowSet } from "@ringwall/nftables";
import {
  AgentError,
  DIRECTIONS,
  type Direction,
  FAMILIES,
  type Family,
  GUEST_TABLE,
  isJsonObject,
  type LiveTable,
} from "@ringwall/nftables";
import { elementCommands } from "../../nftables/incremental-update.ts";

/** What the kernel holds for one address: the chain for each direction, and who has the address. */
export interface CompiledBinding extends Readonly<Record<Direction, string>> {
  /** The result of `holderOf`. A restarted agent reads it to detect a reused address. */
  readonly holder: string;
}

/** Compiled bindings by canonical address. */
export type Bindings = ReadonlyMap<string, CompiledBinding>;

/** True if both have the same addresses, each with the same holder and chains. */
export function isSameBindings(from: Bindings | undefined, to: Bindings): boolean {
  if (from?.size !== to.size) return false;
  for (const [address, { holder, outbound, inbound }] of to) {
    const former = from.get(address);
    if (former?.holder !== holder || former.outbound !== outbound || former.inbound !== inbound) {
      return false;
    }
  }
  return true;
}

/** Returns the name of the verdict map that leads an address to its chain. */
export function mapName(direction: Direction, family: Family): string {
  return `${direction}${family === "ip" ? 4 : 6}`;
}

/** The sets of bound addresses. Each is paired with itself, because nft cannot compare two fields. */
export const GUEST_SETS = { ip: "guests4", ip6: "guests6" } as const;

/** Matches a packet whose address in `field` is bound. */
export function boundMatch(family: Family, field: "saddr" | "daddr"): string {
  return `${family} ${field} . ${family} ${field} @${GUEST_SETS[family]}`;
}

/** The declarations of the maps and sets. */
export const BINDING_SETS: readonly FlowSet[] = FAMILIES.flatMap((family) => [
  declare("set", GUEST_SETS[family], `${family} saddr . ${family} daddr`),
  ...DIRECTIONS.map((direction) =>
    declare("map", mapName(direction, family), `${family} saddr : verdict`),
  ),
]);

function declare(kind: "set" | "map", name: string, fields: string): FlowSet {
  return { name, declaration: `${kind} ${name} { typeof ${fields}; }`, holdsDenied: false };
}

/** Returns an address in canonical form. Throws AgentError `option-invalid` if no packet can have it. */
export function checkAddress(text: string): string {
  const groups = parseIp(text);
  if (groups !== undefined && !isMappedIpv4(groups)) return formatIp(groups);
  throw new AgentError("option-invalid", `guest address "${text}" is not an IP address`);
}

/** Returns the family of an address or a prefix. */
export function familyOf(address: string): Family {
  return address.includes(":") ? "ip6" : "ip";
}

/** One of the maps or sets, and how a binding is written to it. */
interface Column {
  readonly family: Family;
  readonly name: string;
  readonly field: keyof CompiledBinding;
  key(address: string): string;
  element(address: string, value: string): string;
}

const COLUMNS: readonly Column[] = FAMILIES.flatMap((family): Column[] => [
  {
    family,
    name: GUEST_SETS[family],
    field: "holder",
    key: (address) => `${address} . ${address}`,
    element: (address, holder) => `${address} . ${address} comment "${holder}"`,
  },
  ...DIRECTIONS.map(
    (field): Column => ({
      family,
      name: mapName(field, family),
      field,
      key: (address) => address,
      element: (address, chain) => `${address} : goto ${chain}`,
    }),
  ),
]);

/** Returns the commands that add the new bindings of `to` and replace the changed ones. */
export function bindCommands(from: Bindings, to: Bindings): string[] {
  return COLUMNS.flatMap(({ family, name, field, key, element }) => {
    const changed = [...to].filter(
      ([address, binding]) =>
        familyOf(address) === family && from.get(address)?.[field] !== binding[field],
    );
    const replaced = changed.filter(([address]) => from.has(address)).map(([each]) => key(each));
    const added = changed.map(([address, binding]) => element(address, binding[field]));
    return [
      ...elementCommands("delete", name, replaced, GUEST_TABLE),
      ...elementCommands("add", name, added, GUEST_TABLE),
    ];
  });
}

/** Returns the commands that delete the bindings that `to` lacks. */
export function unbindCommands(from: Bindings, to: Bindings): string[] {
  const gone = [...from.keys()].filter((address) => !to.has(address));
  return COLUMNS.flatMap(({ family, name, key }) => {
    const keys = gone.filter((address) => familyOf(address) === family).map(key);
    return elementCommands("delete", name, keys, GUEST_TABLE);
  });
}

/** Returns one message for each map or set whose live elements differ from `expected`. */
export function bindingDifferences(expected: Bindings, live: LiveTable): string[] {
  return COLUMNS.flatMap(({ family, name, field }) => {
    const wanted = [...expected].filter(([address]) => familyOf(address) === family);
    const listed = live.members.get(name) ?? [];
    const found = new Map(listed.flatMap(field === "holder" ? readHolder : readChain));
    const isSame =
      listed.length === wanted.length &&
      wanted.every(([address, binding]) => found.get(address) === binding[field]);
    return isSame ? [] : [`the addresses in ${name} differ`];
  });
}

/** Parses a listed element of `GUEST_SETS` into its address and holder. Empty for a foreign one. */
export function readHolder(listed: unknown): [address: string, holder: string][] {
  const element = isJsonObject(listed) ? listed.elem : undefined;
  if (!isJsonObject(element) || !isJsonObject(element.val)) return [];
  const pair: unknown = element.val.concat;
  return Array.isArray(pair) && pair[0] === pair[1] ? toEntry(pair[0], element.comment) : [];
}

/** Parses a listed element of a verdict map into its address and chain. Empty for a foreign one. */
export function readChain(listed: unknown): [address: string, chain: string][] {
  const [address, verdict]: readonly unknown[] = Array.isArray(listed) ? listed : [];
  const jump = isJsonObject(verdict) ? verdict.goto : undefined;
  return toEntry(address, isJsonObject(jump) ? jump.target : undefined);
}

function toEntry(address: unknown, value: unknown): [string, string][] {
  const groups = typeof address === "string" ? parseIp(address) : undefined;
  return groups !== undefined && typeof value === "string" ? [[formatIp(groups), value]] : [];
}
