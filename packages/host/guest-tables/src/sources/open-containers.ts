/**
 * The source checks for open containers. Such a container may route a network of its own to its neighbours,
 * as a Kubernetes node in Docker does. So a source without a route back passes, if the packet stays on its
 * bridge and goes to no guest. The kernel can look for that route only before it has chosen the way out.
 */
import { type Chain, FAMILIES, familyOf, regularChain } from "@ringwall/nftables";
import { SourceDropKind } from "@ringwall/wire";
import { boundMatch } from "../table/bindings.ts";
import { type EngineBridges, sharedBridges, subnetsOf } from "../table/engine-bridges.ts";
import { GROUP_FRAME, OPEN_PORT_MARK, UNROUTED_MARK } from "../table/marks.ts";
import { refuse } from "./drop-counters.ts";
import { UNROUTED_CHAIN } from "./reverse-path.ts";

const CHAIN = "open_source";
const WITHOUT_ROUTE = "open_without_route";

/** Returns the rules for a packet that the port table has marked, and for those of open bridges. */
export function openSourceRules(bridges: EngineBridges): Record<"byPort" | "byBridge", string[]> {
  const marked = `meta mark ${OPEN_PORT_MARK} meta mark set 0 goto ${CHAIN} comment "open container"`;
  return {
    byPort: sharedBridges(bridges).length > 0 ? [marked] : [],
    byBridge: bridges.open.map(
      ({ name }) => `iifname "${name}" goto ${CHAIN} comment "open bridge"`,
    ),
  };
}

/** Returns the targets of those rules. `accepted` has the rules for sources that are valid without a route. */
export function openSourceChains(bridges: EngineBridges, accepted: readonly string[]): Chain[] {
  if (!hasOpenContainers(bridges)) return [];
  const check = (match: string) => `${match} goto ${UNROUTED_CHAIN} comment "guest"`;
  const names = bridges.open.map(({ name }) => `"${name}"`).join(", ");
  const toGuests = [...FAMILIES.map((family) => boundMatch(family, "daddr")), GROUP_FRAME];
  return [
    regularChain(WITHOUT_ROUTE, [
      ...accepted,
      // A container on two networks may answer through either.
      ...subnetsOf(bridges.open).map(
        (subnet) =>
          `${familyOf(subnet)} saddr ${subnet} iifname { ${names} } accept comment "open bridge"`,
      ),
      ...FAMILIES.map((family) => check(boundMatch(family, "saddr"))),
      ...sharedBridges(bridges).flatMap(({ name }) =>
        toGuests.map((match) => check(`iifname "${name}" ${match}`)),
      ),
      `meta mark set ${UNROUTED_MARK} comment "no route back"`,
    ]),
    regularChain(CHAIN, [
      ...["ip6 saddr fe80::/10", "ip6 saddr ::", "ip saddr 0.0.0.0"].map(
        (match) => `${match} accept comment "on the link"`,
      ),
      `fib saddr . iif oif missing goto ${WITHOUT_ROUTE} comment "no route back"`,
    ]),
  ];
}

/** Returns the rules of a base chain that drop such a packet when it leaves its bridge. */
export function leavingRules(bridges: EngineBridges, base: "outbound" | "to_host"): string[] {
  if (!hasOpenContainers(bridges)) return [];
  // On postrouting, only a routed packet has an input interface.
  const matches = base === "to_host" ? [""] : ['meta iifkind "bridge"', "ct status dnat"];
  return matches.map((match) =>
    refuse(
      `meta mark ${UNROUTED_MARK} ${match}`.trim(),
      SourceDropKind.UNROUTED_ADDRESS,
      "no route",
    ),
  );
}

function hasOpenContainers(bridges: EngineBridges): boolean {
  return bridges.open.length + sharedBridges(bridges).length > 0;
}
