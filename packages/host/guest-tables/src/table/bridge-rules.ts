/** The rules that close a container until its engine has listed it. */
import { prefixMatcher } from "@ringwall/addresses";
import {
  type AlwaysAccept,
  type Chain,
  DIALLED_PORT,
  type Direction,
  exemptionMatches,
  FAMILIES,
  familyOf,
  HOST_TRAFFIC,
  joinRule,
  L4,
  PORT_L4,
  regularChain,
  TO_RESOLVER,
} from "@ringwall/nftables";
import { boundMatch } from "./bindings.ts";
import {
  type ClosedBridge,
  type EngineBridges,
  NEW_BRIDGE_PREFIXES,
  sharedBridges,
} from "./engine-bridges.ts";
import { GROUP_FRAME, MARK_MAP, MARKED_GROUP_FRAME, OPEN_PORT_MARK } from "./marks.ts";

/** The traffic of the host that must pass even if one of its own bridges is taken for an engine's. */
export interface Lifelines {
  /** The TCP ports on which this agent reaches NATS. Default: none. */
  readonly natsPorts?: readonly number[] | undefined;
  /** The host's ports that stay open. Default: none. */
  readonly alwaysAccept?: readonly AlwaysAccept[] | undefined;
}

const LINK = { outbound: "iif", inbound: "oif" } as const;

/** The chain for a packet to a container that the engine has not listed yet. */
const UNLISTED_CHAIN = "unlisted_container";

/** Returns the rules that precede the lookup of a binding, because an address may be in use again. */
export function newBridgeRules(direction: Direction, { notNew }: EngineBridges): string[] {
  const link = LINK[direction];
  return (notNew === undefined ? [] : ["br-", "podman"]).map(
    (prefix) =>
      `${link}name "${prefix}*" meta ${link}kind "bridge" jump new_bridge_${direction} comment "new bridge"`,
  );
}

/**
 * Returns the rules for a packet whose address has no binding. Each names its bridge, so that a machine
 * elsewhere with an address of the same subnet is not affected. `closedChain` handles a guest without a policy.
 */
export function unlistedRules(
  direction: Direction,
  bridges: EngineBridges,
  closedChain: string,
): string[] {
  const close = (match: string) => `${match} goto ${closedChain} comment "unbound guest"`;
  if (direction === "outbound") {
    // A bridged frame has no input interface on this hook.
    return bridges.closed.flatMap((bridge) =>
      closedPrefixes(bridge, bridges).flatMap((prefix) =>
        ["iifname", "oifname"].map((link) =>
          close(`${link} "${bridge.name}" ${familyOf(prefix)} saddr ${prefix}`),
        ),
      ),
    );
  }
  const shared = sharedBridges(bridges);
  const unlisted = (match: string) => `${match} goto ${UNLISTED_CHAIN} comment "unbound guest"`;
  const toOpenPorts = [
    // A lookup in a map can miss while its element is replaced.
    ...FAMILIES.map((family) => close(boundMatch(family, "daddr"))),
    ...shared.flatMap((bridge) =>
      closedPrefixes(bridge, bridges).map((prefix) =>
        unlisted(`oifname "${bridge.name}" ${familyOf(prefix)} daddr ${prefix}`),
      ),
    ),
    `meta mark ${OPEN_PORT_MARK} meta mark set 0 accept comment "open container"`,
    ...shared.flatMap(routedToOpenPorts),
  ];
  return [
    ...(shared.length > 0 ? toOpenPorts : []),
    ...bridges.closed.map(({ name }) => unlisted(`oifname "${name}"`)),
  ];
}

/** Returns the chains of one direction. `closedChain` handles a guest without a policy. */
export function bridgeChains(
  direction: Direction,
  { closed, notNew }: EngineBridges,
  closedChain: string,
  { natsPorts = [], alwaysAccept = [] }: Lifelines,
): Chain[] {
  const field = `${LINK[direction]}name`;
  const hasUnlisted = direction === "inbound" && (closed.length > 0 || notNew !== undefined);
  const target = hasUnlisted ? UNLISTED_CHAIN : closedChain;
  // The host may get a bridge of its own with such a name while the agent is down.
  const spared =
    direction === "outbound"
      ? alwaysAccept
          .flatMap(exemptionMatches)
          .map((match) => joinRule(match, "fib daddr type local"))
      : natsPorts.map((port) => `meta l4proto ${L4.tcp} ${DIALLED_PORT} ${port} ${HOST_TRAFFIC}`);
  const newBridge = regularChain(`new_bridge_${direction}`, [
    ...(notNew ?? []).map((name) => `${field} "${name}" return comment "known"`),
    ...spared.map((match) => `${match} return comment "lifeline"`),
    ...NEW_BRIDGE_PREFIXES.map(
      (prefix) => `${field} "${prefix}*" goto ${target} comment "new bridge"`,
    ),
  ]);
  return [...(hasUnlisted ? [unlistedChain(closedChain)] : []), ...(notNew ? [newBridge] : [])];
}

/** Returns the rules that label calls to the resolvers. Podman may redirect port 53, so they match the dialled port. */
export function resolverRules({ resolvers }: EngineBridges): string[] {
  return resolvers.flatMap(({ name, subnets }) =>
    subnets.flatMap((subnet) =>
      [L4.udp, L4.tcp].map(
        (protocol) =>
          `iifname "${name}" ${familyOf(subnet)} daddr ${subnet} meta l4proto ${protocol} ${DIALLED_PORT} 53 ${TO_RESOLVER.set} accept comment "resolver"`,
      ),
    ),
  );
}

/** Returns what this table closes by address. An open container must not take over the access of a former guest. */
function closedPrefixes(
  { subnets, isGuarded }: ClosedBridge,
  { givenUp }: EngineBridges,
): readonly string[] {
  return isGuarded ? givenUp.filter(prefixMatcher(subnets)) : subnets;
}

/** A routed packet reaches this table before the port table, so it has no mark yet. */
function routedToOpenPorts({ name, subnets, open, isGuarded }: ClosedBridge): string[] {
  const toBridge = `oifname "${name}"`;
  const secondAddresses = (isGuarded ? subnets : []).map(
    (subnet) =>
      `${toBridge} ${familyOf(subnet)} daddr ${subnet} meta pkttype != { broadcast, multicast } accept comment "left to the port table"`,
  );
  const throughRouters = FAMILIES.flatMap((family) => {
    const routers = open.filter((address) => familyOf(address) === family);
    return routers.length === 0
      ? []
      : `${toBridge} rt ${family} nexthop { ${routers.join(", ")} } accept comment "behind an open container"`;
  });
  return [...secondAddresses, ...throughRouters];
}

/** The container's published ports are not known yet, so any process of the host may be their proxy. */
function unlistedChain(closedChain: string): Chain {
  const withPorts = `meta l4proto { ${Object.values(PORT_L4).join(", ")} }`;
  return regularChain(UNLISTED_CHAIN, [
    `${MARKED_GROUP_FRAME} meta mark vmap @${MARK_MAP} comment "guest port"`,
    `${GROUP_FRAME} goto ${closedChain} comment "group"`,
    `ip6 daddr fe80::/10 goto ${closedChain} comment "link-local"`,
    `${withPorts} ct direction original ${HOST_TRAFFIC} counter drop comment "may be a proxy"`,
    `goto ${closedChain} comment "no policy"`,
  ]);
}
