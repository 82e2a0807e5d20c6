/** Decides which calls to a container's own address the host's rules judge, and by which port. */
import { containsCidr, matchesInterface, normalizeCidr } from "@ringwall/addresses";
import { type HostNetwork, isPrivate, type Link, roleByName } from "@ringwall/host-network";
import { findTranslation, type HostNat, type PublishedPort } from "@ringwall/nftables";

/** The default names of Docker's, Podman's and nerdctl's bridges, as far as nft can match them. */
export const ENGINE_NAMES: readonly string[] = [
  ...["docker", "podman", "cni-podman", "nerdctl"].map((name) => `${name}*`),
  ...Array.from("0123456789abcdef", (digit) => `br-${digit}*`),
];

/** The bridge of a Kubernetes node's pods. */
const POD_BRIDGE = /^cni\d+$/;
/** Interface names that are safe in an nft string. */
const SAFE_NAME = /^\w[\w.@+-]*$/;

/** A subnet of a bridge that has containers. */
export interface ContainerSubnet {
  readonly bridge: string;
  readonly subnet: string;
  /** The callers that the containers reach without masquerading. Undefined if they reach all so. */
  readonly routed: readonly string[] | undefined;
}

/** What the agent has seen of the host. Without it, every bridge with one of `ENGINE_NAMES` counts as masqueraded. */
export interface EngineNetworks {
  /** The private bridges with other names. */
  readonly ownBridges: readonly string[];
  /** The interfaces that match `ENGINE_NAMES`, but are not an engine's private bridge. */
  readonly lookalikes: readonly string[];
  readonly subnets: readonly ContainerSubnet[];
  /** The published ports that are in those subnets. Each target has one entry, with its lowest host port. */
  readonly ports: readonly PublishedPort[];
}

export const NO_ENGINE_NETWORKS: EngineNetworks = {
  ownBridges: [],
  lookalikes: [],
  subnets: [],
  ports: [],
};

/** The end of a connection that was dialled. */
export type Target = Omit<PublishedPort, "hostPort">;

type Network = Pick<HostNetwork, "links" | "bridges">;

/** True for a bridge on which the host's rules judge every port. On any other, they judge the published ones. */
export function isEngineBridge(name: string): boolean {
  return hasEngineName(name) && roleByName(name) === "containers";
}

export function hasEngineName(name: string): boolean {
  return ENGINE_NAMES.some((pattern) => matchesInterface(pattern, name));
}

/** Returns the subnets of the bridges that have containers. An engine writes its NAT rules before it attaches one. */
export function listContainerSubnets({
  links,
  bridges,
}: Network): { bridge: string; subnet: string; address: string }[] {
  const inUse = new Set(links.map(({ bridge }) => bridge));
  const hasContainers = ({ name }: Link) =>
    isEngineBridge(name) ? isPrivate(bridges.get(name)) : bridges.get(name) === "containers";
  return links
    .filter(({ name }) => inUse.has(name) && SAFE_NAME.test(name) && !POD_BRIDGE.test(name))
    .filter(hasContainers)
    .flatMap(({ name: bridge, addresses = [] }) =>
      addresses
        .filter(({ isGlobal }) => isGlobal)
        .map(({ address, length }) => {
          return { bridge, address, subnet: normalizeCidr(`${address}/${length}`) };
        }),
    );
}

/** `nat` is undefined if it could not be read. A subnet that has lost its rules, as in a flush, keeps what `before` has for it. */
export async function findEngineNetworks(
  network: Network,
  nat: HostNat | undefined,
  before: EngineNetworks,
): Promise<EngineNetworks> {
  const found = await Promise.all(
    listContainerSubnets(network).map(async ({ bridge, subnet, address }) => {
      const source = { address, device: bridge, isOnUplink: false };
      const exempt = nat && (await findTranslation(nat.hooks, source));
      const routed = exempt?.filter((prefix) => !containsCidr(subnet, prefix));
      const known = before.subnets.find((each) => each.bridge === bridge && each.subnet === subnet);
      return { bridge, subnet, routed, known };
    }),
  );
  // An engine that masquerades one subnet in nftables has no rules in legacy iptables.
  const isSure = nat?.isComplete || found.some(({ routed }) => routed !== undefined);
  const subnets = found.flatMap(({ known, ...each }): ContainerSubnet[] => {
    if (each.routed !== undefined) return [each];
    return known ? [known] : isSure ? [each] : [];
  });
  const isListed = ({ address }: PublishedPort) =>
    subnets.some(({ subnet, routed }) => routed !== undefined && containsCidr(subnet, address));
  const lostRules = found.filter(({ routed }) => routed === undefined);
  const kept = before.ports.filter(({ address }) =>
    lostRules.some(({ subnet }) => containsCidr(subnet, address)),
  );
  const published = [...kept, ...(nat?.published ?? [])].filter(isListed);
  const lowest = new Map(
    published.toSorted((a, b) => b.hostPort - a.hostPort).map((each) => [keyOf(each), each]),
  );
  const names = network.links.map(({ name }) => name).filter((name) => SAFE_NAME.test(name));
  const isOwn = (name: string) => isPrivate(network.bridges.get(name));
  const isEngines = (name: string) => isOwn(name) && isEngineBridge(name);
  return {
    ownBridges: names.filter((name) => isOwn(name) && !isEngines(name)),
    lookalikes: names.filter((name) => hasEngineName(name) && !isEngines(name)),
    subnets,
    ports: [...lowest.values()],
  };
}

/** Returns the host's port that leads to a target, if one does. */
export function publishedPortOf({ ports }: EngineNetworks, target: Target): number | undefined {
  const { address, protocol, port } = target;
  return ports.find(
    (each) => each.port === port && each.address === address && each.protocol === protocol,
  )?.hostPort;
}

/** True if the chains take an untranslated call for a direct one. `device` is the link that leads to the caller. */
export function isDirectCall(
  networks: EngineNetworks,
  caller: { readonly address: string; readonly device: string | undefined },
  target: Target,
): boolean {
  const { ownBridges, lookalikes, subnets } = networks;
  const { device = "" } = caller;
  if (ownBridges.includes(device) || (hasEngineName(device) && !lookalikes.includes(device)))
    return false;
  const { bridge = "", routed } =
    subnets.find(({ subnet }) => containsCidr(subnet, target.address)) ?? {};
  if (routed === undefined || routed.some((prefix) => containsCidr(prefix, caller.address)))
    return false;
  return isEngineBridge(bridge) || publishedPortOf(networks, target) !== undefined;
}

function keyOf({ address, protocol, port }: Target): string {
  return `${address} ${protocol} ${port}`;
}
