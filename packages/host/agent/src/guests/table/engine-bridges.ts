/** The rules for the bridges of Docker and Podman. */
import { containsCidr, isInterfacePattern, toCidrs } from "@ringwall/addresses";
import { ENGINE_BRIDGE, type HostNetwork } from "@ringwall/host-network";
import {
  type Chain,
  DIALLED_PORT,
  type Direction,
  familyOf,
  HOST_TRAFFIC,
  L4,
  PORT_L4,
  regularChain,
  TO_RESOLVER,
} from "@ringwall/nftables";
import type { ContainerNetwork } from "@ringwall/wire";
import type { EngineLayout } from "../guest-backend.ts";

/** What the fixed chains need to know of an engine's bridges. */
export interface EngineBridges {
  /** The listed bridges on which an address without a binding is closed. */
  readonly closed: readonly string[];
  /** Present if new bridges are closed: the names that look like one, but are not. */
  readonly notNew: readonly string[] | undefined;
  /** Alternative matches, on the input hook, for a call to the resolver of the caller's own bridge. */
  readonly resolvers: readonly string[];
}

/** nft can match only the start of a name, so the host's own links that start alike are excepted. */
const PREFIXES = [...Array.from("0123456789abcdef", (digit) => `br-${digit}`), "podman"];

const LINK = { outbound: "iif", inbound: "oif" } as const;

/** The chain for a packet to a container that the engine has not listed yet. */
export const UNLISTED_CHAIN = "unlisted_container";

/** Returns the host's links that the rules for new bridges would match, although no engine made them. */
export function lookalikeLinks({ names }: HostNetwork): string[] {
  return names.filter(
    (name) => hasEnginePrefix(name) && !ENGINE_BRIDGE.test(name) && isLinkName(name),
  );
}

/** `closedNetworks` has canonical prefixes, and `lookalikes` the result of `lookalikeLinks`. */
export function engineBridges(
  engine: EngineLayout | undefined,
  closedNetworks: readonly string[],
  lookalikes: readonly string[],
): EngineBridges {
  const networks = (engine?.networks ?? []).filter(({ bridge }) => isLinkName(bridge));
  const bridgesOf = (some: readonly ContainerNetwork[]) =>
    [...new Set(some.map(({ bridge }) => bridge))].sort();
  const isClosed = (subnet: string) =>
    closedNetworks.some((closed) => containsCidr(closed, subnet));
  return {
    closed: bridgesOf(networks.filter(({ subnets }) => toCidrs(subnets).some(isClosed))),
    notNew: engine?.closesNewBridges
      ? [...bridgesOf(networks).filter(hasEnginePrefix), ...lookalikes]
      : undefined,
    resolvers: networks.filter(({ hasResolver }) => hasResolver).flatMap(resolverMatches),
  };
}

/** Returns the rules that precede the lookup of a binding, because an address may be in use again. */
export function newBridgeRules(direction: Direction, { notNew }: EngineBridges): string[] {
  const link = LINK[direction];
  return (notNew === undefined ? [] : ["br-", "podman"]).map(
    (prefix) =>
      `${link}name "${prefix}*" meta ${link}kind "bridge" jump new_bridge_${direction} comment "new bridge"`,
  );
}

/** Returns the chains of one direction. `closedChain` handles a guest without a policy. */
export function bridgeChains(
  direction: Direction,
  { closed, notNew }: EngineBridges,
  closedChain: string,
): Chain[] {
  const field = `${LINK[direction]}name`;
  const hasUnlisted = direction === "inbound" && (closed.length > 0 || notNew !== undefined);
  const target = hasUnlisted ? UNLISTED_CHAIN : closedChain;
  const newBridge = regularChain(`new_bridge_${direction}`, [
    ...(notNew ?? []).map((name) => `${field} "${name}" return comment "known"`),
    ...PREFIXES.map((prefix) => `${field} "${prefix}*" goto ${target} comment "new bridge"`),
  ]);
  return [...(hasUnlisted ? [unlistedChain(closedChain)] : []), ...(notNew ? [newBridge] : [])];
}

/** Returns the rules that label calls to the resolvers. */
export function resolverRules({ resolvers }: EngineBridges): string[] {
  return resolvers.map((match) => `${match} ${TO_RESOLVER.set} accept comment "resolver"`);
}

/** The container's published ports are not known yet, so any process of the host may be their proxy. */
function unlistedChain(closedChain: string): Chain {
  const withPorts = `meta l4proto { ${Object.values(PORT_L4).join(", ")} }`;
  return regularChain(UNLISTED_CHAIN, [
    `meta pkttype { broadcast, multicast } goto ${closedChain} comment "group"`,
    `${withPorts} ct direction original ${HOST_TRAFFIC} counter drop comment "may be a proxy"`,
    `goto ${closedChain} comment "no policy"`,
  ]);
}

/** Podman may redirect port 53 to another one, so this matches the dialled port. */
function resolverMatches({ bridge, subnets }: ContainerNetwork): string[] {
  return toCidrs(subnets).flatMap((subnet) =>
    [L4.udp, L4.tcp].map(
      (protocol) =>
        `iifname "${bridge}" ${familyOf(subnet)} daddr ${subnet} meta l4proto ${protocol} ${DIALLED_PORT} 53`,
    ),
  );
}

function hasEnginePrefix(name: string): boolean {
  return PREFIXES.some((prefix) => name.startsWith(prefix));
}

function isLinkName(name: string): boolean {
  return isInterfacePattern(name) && !name.endsWith("*");
}
