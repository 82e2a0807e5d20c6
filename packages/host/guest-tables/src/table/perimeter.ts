/** Where a host's guests are, and the matches that follow from that. */
import { type Direction, FAMILIES, familyOf, GUEST_ESSENTIAL } from "@ringwall/nftables";
import type { SourceSettings } from "../sources/source-settings.ts";
import { boundMatch } from "./bindings.ts";
import type { Lifelines } from "./bridge-rules.ts";
import { type EngineBridges, subnetsOf } from "./engine-bridges.ts";
import type { RemoteLinks } from "./settled.ts";

/** The settings that shape the fixed chains. */
export interface Perimeter extends RemoteLinks, Lifelines {
  /** True if any guest can be denied traffic. Otherwise the table drops nothing at all. */
  readonly isEnforcing: boolean;
  /** Prefixes in which an address without a binding is closed, apart from an engine's. */
  readonly closedNetworks: readonly string[];
  /** Bridges that serve only `closedNetworks`. */
  readonly guestBridges: readonly string[];
  /** The bridges that have other machines behind them. Default: none. */
  readonly outerBridges?: readonly string[] | undefined;
  /** Present if kube-proxy uses IPVS. Every other local address then belongs to a Service. */
  readonly ipvs?: { readonly ownAddresses: readonly string[] } | undefined;
  /** The addresses of the closed containers whose published ports are not known. */
  readonly withUnknownPorts: readonly string[];
  readonly sources: SourceSettings;
  readonly bridges: EngineBridges;
}

/** The kinds of interface that routed guests have. */
export const GUEST_LINKS: readonly string[] = [
  '"veth"',
  '"netkit"',
  '"tun" meta iiftype ether',
].map((kind) => `meta iifkind ${kind}`);

/** Returns all prefixes that have closed addresses, including an engine's. */
export function allClosedNetworks({
  closedNetworks,
  bridges,
}: Pick<Perimeter, "closedNetworks" | "bridges">): string[] {
  return [...new Set([...closedNetworks, ...subnetsOf(bridges.closed)])].sort();
}

/** Returns alternative matches for a packet whose address in `field` is bound, or in one of `networks`. */
export function guestMatches(field: "saddr" | "daddr", networks: readonly string[]): string[] {
  return [
    ...FAMILIES.map((family) => boundMatch(family, field)),
    ...networks.map((network) => `${familyOf(network)} ${field} ${network}`),
  ];
}

/** Returns the rules that accept the traffic without which a guest's network would not work. */
export function essentialRules(direction: Direction): string[] {
  return GUEST_ESSENTIAL[direction].map(({ match, why }) => `${match} accept comment "${why}"`);
}
