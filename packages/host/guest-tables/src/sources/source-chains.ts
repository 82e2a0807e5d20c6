/** The rules of the guests' table that drop packets with a forged source. */
import { type Chain, familyOf, regularChain } from "@ringwall/nftables";
import type { Bindings } from "../table/bindings.ts";
import { ANY_SOURCE_MARK, TO_HOST_MARK } from "../table/marks.ts";
import {
  allClosedNetworks,
  essentialRules,
  GUEST_LINKS,
  guestMatches,
  type Perimeter,
} from "../table/perimeter.ts";
import { openSourceChains, openSourceRules } from "./open-containers.ts";
import { acceptedSources, UNROUTED_CHAIN, unroutedChains } from "./reverse-path.ts";
import { tunnelChains } from "./tunnel-guard.ts";

/** Returns the targets of `sourceRules`. */
export function sourceChains(perimeter: Perimeter, bindings: Bindings): Chain[] {
  const { sources, bridges } = perimeter;
  const closedNetworks = allClosedNetworks(perimeter);
  const accepted = acceptedSources(sources, bindings, bridges);
  return [
    ...unroutedChains(sources, accepted, closedNetworks),
    ...openSourceChains(bridges, accepted),
    ...tunnelChains(sources, bindings, {
      from: [...guestMatches("saddr", closedNetworks), ...guestInterfaces(perimeter)],
      to: closedNetworks.map((network) => `${familyOf(network)} daddr ${network}`),
    }),
    regularChain("link_local", [
      'ct state established,related ct direction reply accept comment "established"',
      ...essentialRules("outbound"),
      'counter drop comment "link-local source"',
    ]),
    regularChain("reverse_path", [
      // A guest's link-local address has no binding, so it would escape the outbound rules.
      'ip6 saddr fe80::/10 goto link_local comment "link-local"',
      'ip6 saddr :: goto link_local comment "no address yet"',
      'ip saddr 0.0.0.0 goto link_local comment "no address yet"',
      `fib saddr . iif oif missing counter goto ${UNROUTED_CHAIN} comment "forged source"`,
    ]),
  ];
}

/**
 * Applies the reverse-path check to packets that claim a guest's address, and to all packets from
 * the kinds of interface that guests have. The second part stops a guest that sends from a foreign
 * address to escape its outbound rules, even before it is bound. Uplinks and shared bridges carry
 * other machines' traffic, whose routes may be asymmetric.
 *
 * The first rule accepts only what the others would. It asks the routing table, because a set of
 * interfaces and addresses would lag behind a route that moves.
 */
export function sourceRules(perimeter: Perimeter, bindings: Bindings): string[] {
  const check = (why: string) => (match: string) => `${match} goto reverse_path comment "${why}"`;
  const hasExempt = [...bindings.values()].some(({ mayUseAnySource }) => mayUseAnySource);
  const isUnmarked = hasExempt ? `meta mark != ${ANY_SOURCE_MARK} ` : "";
  const { byPort, byBridge } = openSourceRules(perimeter.bridges);
  const closed = new Set([
    ...perimeter.guestBridges,
    ...perimeter.bridges.closed.map(({ name }) => name),
  ]);
  return [
    ...byPort,
    `${isUnmarked}ip saddr != 0.0.0.0 fib saddr . iif oif exists accept comment "route back"`,
    'iif "lo" accept comment "loopback"',
    `meta mark ${TO_HOST_MARK} meta mark set 0 goto link_local comment "unlisted address"`,
    ...(hasExempt
      ? [`meta mark ${ANY_SOURCE_MARK} meta mark set 0 accept comment "any source"`]
      : []),
    ...[...closed].map((name) => `iifname "${name}"`).map(check("guest bridge")),
    ...byBridge,
    'meta iifkind "bridge" accept comment "shared bridge"',
    ...guestMatches("saddr", allClosedNetworks(perimeter)).map(check("guest address")),
    ...perimeter.uplinks.map((name) => `iifname "${name}" accept comment "uplink"`),
    ...GUEST_LINKS.map(check("guest interface")),
  ];
}

/** Returns alternative matches for a packet from an interface that only guests have. */
function guestInterfaces({ guestBridges, uplinks, bridges }: Perimeter): string[] {
  const isNoUplink = uplinks.map((name) => ` iifname != "${name}"`).join("");
  const ofEngines = [...bridges.closed, ...bridges.open].map(({ name }) => name);
  return [
    ...[...new Set([...guestBridges, ...ofEngines])].map((name) => `iifname "${name}"`),
    ...GUEST_LINKS.map((match) => match + isNoUplink),
  ];
}
