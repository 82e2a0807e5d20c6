/**
 * Sorts the bridges of Docker and Podman by what the guests' table does on them. It leaves alone a bridge
 * with other machines behind it, because closing that could cut off the host.
 */
import { containsCidr, isInterfacePattern, prefixMatcher, toCidrs } from "@ringwall/addresses";
import { ENGINE_BRIDGE, type HostNetwork } from "@ringwall/host-network";
import type { ContainerNetwork } from "@ringwall/wire";
import type { EngineLayout } from "../guest-backend.ts";
import type { Bindings } from "./bindings.ts";

/** A bridge with canonical subnets. */
export interface EngineBridge {
  readonly name: string;
  readonly subnets: readonly string[];
}

/** A bridge on which an enforced container can turn up, so that what has no binding is closed. */
export interface ClosedBridge extends EngineBridge {
  /** The addresses of its open containers. Whatever is behind their ports passes. */
  readonly open: readonly string[];
  /** True if the port table closes its unlisted addresses, port by port. Otherwise this table closes them all. */
  readonly isGuarded: boolean;
}

/** What the fixed chains need to know of an engine's bridges. */
export interface EngineBridges {
  readonly closed: readonly ClosedBridge[];
  /** The other bridges that only containers use. Only a forged source that leaves them is dropped. */
  readonly open: readonly EngineBridge[];
  /** The containers that have addresses on several bridges, one of them closed. */
  readonly multihomed: readonly Readonly<Record<"addresses" | "bridges", readonly string[]>>[];
  /** See `EngineLayout.givenUp`. */
  readonly givenUp: readonly string[];
  /** Present if new bridges are closed: the names that look like one, but are not. */
  readonly notNew: readonly string[] | undefined;
  /** The bridges at whose address the engine answers DNS queries. */
  readonly resolvers: readonly EngineBridge[];
}

/** What the host's network says about an engine's bridges. */
export interface BridgeOptions {
  /** The engine's bridges that also serve the host's uplink, other machines or VMs. Default: none. */
  readonly foreignBridges?: readonly string[] | undefined;
  /** The links that the rules for new bridges would match, although they are no container's. Default: none. */
  readonly lookalikeLinks?: readonly string[] | undefined;
  /** The subnets that the port table in the kernel closes. Default: none. */
  readonly guardedSubnets?: readonly string[] | undefined;
}

/** nft can match only the start of a name, so the host's own links that start alike are excepted. */
export const NEW_BRIDGE_PREFIXES: readonly string[] = [
  ...Array.from("0123456789abcdef", (digit) => `br-${digit}`),
  "podman",
];

/** Returns the options that follow from the host's links. A bridge that does not exist yet is the engine's. */
export function bridgeOptions(
  engine: EngineLayout | undefined,
  { names, bridges }: HostNetwork,
): Pick<BridgeOptions, "foreignBridges" | "lookalikeLinks"> {
  const isForeign = (name: string): boolean => (bridges.get(name) ?? "containers") !== "containers";
  const isLookalike = (name: string): boolean =>
    hasEnginePrefix(name) && isLinkName(name) && (!ENGINE_BRIDGE.test(name) || isForeign(name));
  return {
    foreignBridges: (engine?.networks ?? []).map(({ bridge }) => bridge).filter(isForeign),
    lookalikeLinks: engine?.closesNewBridges ? names.filter(isLookalike) : [],
  };
}

/** `guestNetworks` has the canonical prefixes that the operator has closed. */
export function engineBridges(
  engine: EngineLayout | undefined,
  bindings: Bindings,
  guestNetworks: readonly string[],
  { foreignBridges = [], lookalikeLinks = [], guardedSubnets = [] }: BridgeOptions,
): EngineBridges {
  const networks = (engine?.networks ?? []).filter(({ bridge }) => isLinkName(bridge));
  const all = toBridges(networks);
  const own = all.filter(({ name }) => !foreignBridges.includes(name));
  const containers = [...bindings].filter(([, { run }]) => run !== undefined);
  const containersOn = ({ subnets }: EngineBridge) => {
    const isOnBridge = prefixMatcher(subnets);
    return containers.filter(([address]) => isOnBridge(address));
  };
  const isOperators = ({ subnets }: EngineBridge): boolean =>
    subnets.some((subnet) => guestNetworks.some((network) => containsCidr(network, subnet)));
  const isClosed = (bridge: EngineBridge): boolean =>
    engine?.closedBridges.includes(bridge.name) === true || isOperators(bridge);
  const closed = own.filter(isClosed).map((bridge): ClosedBridge => {
    // Following an engine must not open what `--guest-networks` closes.
    const sharing = isOperators(bridge) ? [] : containersOn(bridge);
    const open = sharing.flatMap(([address, binding]) => (binding.isClosed ? [] : address)).sort();
    const isGuarded =
      open.length > 0 && bridge.subnets.every((each) => guardedSubnets.includes(each));
    return { ...bridge, open, isGuarded };
  });
  const hasExempt = (bridge: EngineBridge): boolean =>
    containersOn(bridge).some(([, { mayUseAnySource }]) => mayUseAnySource);
  const open = own.filter((bridge) => !isClosed(bridge) && !hasExempt(bridge));
  const multihomed = [...Map.groupBy(containers, ([, { run }]) => run).values()].flatMap(
    (entries) => {
      if (entries.length < 2) return [];
      const addresses = entries.map(([address]) => address).sort();
      const attached = all.filter(({ subnets }) => addresses.some(prefixMatcher(subnets)));
      const needsRule = attached.length > 1 && attached.some((bridge) => !open.includes(bridge));
      return needsRule ? { addresses, bridges: attached.map(({ name }) => name) } : [];
    },
  );
  const known = all.map(({ name }) => name).filter(hasEnginePrefix);
  return {
    closed,
    open,
    multihomed,
    givenUp: engine?.givenUp ?? [],
    notNew: engine?.closesNewBridges ? [...new Set([...known, ...lookalikeLinks])] : undefined,
    resolvers: toBridges(networks.filter(({ hasResolver }) => hasResolver)),
  };
}

/** Returns the engine's subnets in which unlisted addresses are closed. See `GuestSurvey.unclosedBridges`. */
export function closedSubnets(
  engine: EngineLayout | undefined,
  unclosed: readonly string[] = [],
): string[] {
  const isClosed = ({ bridge }: ContainerNetwork) =>
    engine?.closedBridges.includes(bridge) && !unclosed.includes(bridge);
  return (engine?.networks ?? []).filter(isClosed).flatMap(({ subnets }) => subnets);
}

/** Returns the subnets of some bridges. */
export function subnetsOf(bridges: readonly EngineBridge[]): string[] {
  return bridges.flatMap(({ subnets }) => subnets);
}

/** Returns the closed bridges that have an open container. */
export function sharedBridges({ closed }: EngineBridges): ClosedBridge[] {
  return closed.filter(({ open }) => open.length > 0);
}

function toBridges(networks: readonly ContainerNetwork[]): EngineBridge[] {
  const byName = Map.groupBy(networks, ({ bridge }) => bridge);
  return [...byName]
    .map(([name, own]) => ({ name, subnets: toCidrs(own.flatMap(({ subnets }) => subnets)) }))
    .sort((one, other) => (one.name < other.name ? -1 : 1));
}

function hasEnginePrefix(name: string): boolean {
  return NEW_BRIDGE_PREFIXES.some((prefix) => name.startsWith(prefix));
}

function isLinkName(name: string): boolean {
  return isInterfacePattern(name) && !name.endsWith("*");
}
