/** The maps and sets that have one element for each bound address. */

import { formatIp, isMappedIpv4, parseIp } from "@ringwall/addresses";
import { AgentError } from "@ringwall/basics";
import type { BindingSet } from "@ringwall/nftables";
import {
  DIRECTIONS,
  type Direction,
  FAMILIES,
  type Family,
  familyOf,
  isJsonObject,
  verdictMap,
} from "@ringwall/nftables";

/** The length of `CompiledBinding.run`. */
export const RUN_DIGITS = 16;

/** What the kernel holds for one address: the chain for each direction, and who has the address. */
export interface CompiledBinding extends Readonly<Record<Direction, string>> {
  /** The result of `holderOf`. A restarted agent reads it to detect a reused address. */
  readonly holder: string;
  /** A hash of `GuestBinding.run`, in hexadecimal. */
  readonly run?: string;
  /** True for a pod, whose addresses are all known. */
  readonly isPod: boolean;
  /** True if the chains drop what no rule allows. */
  readonly isClosed: boolean;
  /** True if the operator has exempted it from the source checks. Default: false. */
  readonly mayUseAnySource?: boolean;
  /** True for a container that is denied some calls, so that it may send only from its own addresses. */
  readonly isConfined?: boolean;
  /** True while it has no policy on this host. Default: false. */
  readonly isWaiting?: boolean;
  /** The chain that routes its calls. Undefined if it has no routes. */
  readonly routes?: string | undefined;
}

/** Compiled bindings by canonical address. */
export type Bindings = ReadonlyMap<string, CompiledBinding>;

/** True if both have the same addresses, each with the same holder, run and chains. */
export function isSameBindings(from: Bindings | undefined, to: Bindings): boolean {
  if (from === to) return true;
  if (from?.size !== to.size) return false;
  for (const [address, { holder, run, outbound, inbound, routes }] of to) {
    const former = from.get(address);
    if (former?.holder !== holder || former.run !== run || former.routes !== routes) return false;
    if (former.outbound !== outbound || former.inbound !== inbound) return false;
  }
  return true;
}

/** Returns the name of the verdict map that leads an address to its chain. */
export function mapName(purpose: Direction | "routes", family: Family): string {
  return `${purpose}${family === "ip" ? 4 : 6}`;
}

/** The sets of bound addresses. Each is paired with itself, because nft cannot compare two fields. */
export const GUEST_SETS = { ip: "guests4", ip6: "guests6" } as const;

/** Matches a packet whose address in `field` is bound. */
export function boundMatch(family: Family, field: "saddr" | "daddr"): string {
  return `${family} ${field} . ${family} ${field} @${GUEST_SETS[family]}`;
}

/** Returns the maps and sets that hold the bindings. */
export function bindingSets(bindings: Bindings): BindingSet[] {
  return FAMILIES.flatMap((family): BindingSet[] => {
    const own = [...bindings].filter(([address]) => familyOf(address) === family);
    return [
      {
        name: GUEST_SETS[family],
        declaration: `set ${GUEST_SETS[family]} { typeof ${family} saddr . ${family} daddr; }`,
        entries: new Map(own.map(([address, { holder }]) => holderEntry([address, holder]))),
        read: (listed) => readHolder(listed).map(holderEntry),
      },
      ...[...DIRECTIONS, "routes" as const].map((purpose) => {
        const targets = own.flatMap(([address, { [purpose]: chain }]) =>
          chain ? [[address, chain] as const] : [],
        );
        return verdictMap(mapName(purpose, family), `${family} saddr`, new Map(targets));
      }),
    ];
  });
}

function holderEntry([address, holder]: [string, string]): [string, string] {
  return [`${address} . ${address}`, `comment "${holder}"`];
}

/** Returns an address in canonical form. Throws AgentError `option-invalid` if no packet can have it. */
export function checkAddress(text: string): string {
  const groups = parseIp(text);
  if (groups !== undefined && !isMappedIpv4(groups)) return formatIp(groups);
  throw new AgentError("option-invalid", `guest address "${text}" is not an IP address`);
}

/** Parses a listed element of `GUEST_SETS` into its address and holder. Empty for a foreign one. */
export function readHolder(listed: unknown): [address: string, holder: string][] {
  const element = isJsonObject(listed) ? listed.elem : undefined;
  if (!isJsonObject(element) || !isJsonObject(element.val)) return [];
  const pair: unknown = element.val.concat;
  return Array.isArray(pair) && pair[0] === pair[1] ? toEntry(pair[0], element.comment) : [];
}

function toEntry(address: unknown, value: unknown): [string, string][] {
  const groups = typeof address === "string" ? parseIp(address) : undefined;
  return groups !== undefined && typeof value === "string" ? [[formatIp(groups), value]] : [];
}
