/** What happens to a packet whose source the main routing table does not lead back to. */

import { type Chain, FAMILIES, familyOf, regularChain } from "@ringwall/nftables";
import { SourceDropKind } from "@ringwall/wire";
import { type Bindings, boundMatch } from "../table/bindings.ts";
import type { EngineBridges } from "../table/engine-bridges.ts";
import { refuse, refuseChain } from "./drop-counters.ts";
import type { SourceSettings } from "./source-settings.ts";

export const UNROUTED_CHAIN = "no_route_back";

/**
 * Returns the rules for the sources that are valid without such a route. nftables' `fib` misses the routing
 * rules that select by input interface, so the routes of the other tables are rules here.
 */
export function acceptedSources(
  { sideRoutes, anySourceLinks }: SourceSettings,
  bindings: Bindings,
  { closed, open, multihomed }: EngineBridges,
): string[] {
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
  // An internal network has no route, and a new one may have none yet.
  const ownSubnets = [...closed, ...open].flatMap(({ name, subnets }) =>
    subnets.map((subnet) => accept(name, `${familyOf(subnet)} saddr ${subnet}`, "own subnet")),
  );
  // Podman gives such a container a default route on each network.
  const otherNetworks = multihomed.flatMap(({ addresses, bridges }) =>
    bridges.flatMap((name) =>
      addresses.map((address) =>
        accept(name, `${familyOf(address)} saddr ${address}`, "own address"),
      ),
    ),
  );
  return [...new Set([...routed, ...exempt, ...ownSubnets, ...otherNetworks])];
}

/** Returns that chain, after the one that counts drops. An address in `closedNetworks` never comes from an uplink. */
export function unroutedChains(
  { sideRoutes }: SourceSettings,
  accepted: readonly string[],
  closedNetworks: readonly string[],
): Chain[] {
  const uplinks = sideRoutes.filter(({ prefix }) => prefix === undefined);
  const { UNEXPECTED_LINK, UNROUTED_ADDRESS } = SourceDropKind;
  const rules = [
    ...accepted,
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

function accept(device: string, match: string, why: string): string {
  return `${`iifname "${device}" ${match}`.trim()} accept comment "${why}"`;
}
