/** What happens to a packet whose source the main routing table does not lead back to. */
import { type Chain, FAMILIES, familyOf, regularChain } from "@ringwall/nftables";
import { SourceDropKind } from "@ringwall/wire";
import { type Bindings, boundMatch } from "../table/bindings.ts";
import { refuse, refuseChain } from "./drop-counters.ts";
import type { SourceSettings } from "./source-settings.ts";

export const UNROUTED_CHAIN = "no_route_back";

/**
 * Returns that chain, after the one that counts drops. nftables' `fib` misses the routing rules that
 * select by input interface, so the routes of the other tables are rules here. An address in
 * `closedNetworks` never comes from an uplink.
 */
export function unroutedChains(
  { sideRoutes, anySourceLinks }: SourceSettings,
  bindings: Bindings,
  closedNetworks: readonly string[],
): Chain[] {
  const accept = (device: string, match: string, why: string) =>
    `${`iifname "${device}" ${match}`.trim()} accept comment "${why}"`;
  const uplinks = sideRoutes.filter(({ prefix }) => prefix === undefined);
  const routed = sideRoutes.flatMap(({ table, device, prefix }) => {
    if (prefix === undefined) return [];
    // Even the host's other guests reach such a guest through the uplink of its table.
    const toGuest = `${familyOf(prefix)} daddr ${prefix}`;
    return [
      accept(device, `${familyOf(prefix)} saddr ${prefix}`, "another table"),
      ...uplinks
        .filter((uplink) => uplink.table === table && uplink.device !== device)
        .map((uplink) => accept(uplink.device, toGuest, "another table")),
    ];
  });
  const exempt = [...anySourceLinks]
    .filter(([address]) => bindings.get(address)?.mayUseAnySource)
    .map(([, device]) => accept(device, 'meta iifkind != "bridge"', "any source"));
  const { UNEXPECTED_LINK, UNROUTED_ADDRESS } = SourceDropKind;
  const rules = [
    ...routed,
    ...exempt,
    ...FAMILIES.map((family) => refuse(boundMatch(family, "saddr"), UNEXPECTED_LINK, "bound")),
    ...closedNetworks.map((network) =>
      refuse(`${familyOf(network)} saddr ${network}`, UNROUTED_ADDRESS, "guest network"),
    ),
    ...uplinks.map(({ device }) => accept(device, "", "uplink")),
    refuse("", UNROUTED_ADDRESS, "no route"),
  ];
  return [
    refuseChain(
      FAMILIES.map((family) => ({ family, match: "", field: `${family} saddr` })),
      ({ family }) => boundMatch(family, "saddr"),
    ),
    regularChain(UNROUTED_CHAIN, [...new Set(rules)]),
  ];
}
