import { create } from "@bufbuild/protobuf";
import { isIpv6, normalizeCidr } from "@ringwall/addresses";
import { type ContainerNetwork, ContainerNetworkSchema } from "@ringwall/wire";
import type { Attachment, DockerNetwork, Labels, PodmanNetwork } from "./engine-api.ts";
import { creatorsOfNetwork } from "./labels.ts";

/** A network of either engine. */
export interface EngineNetwork {
  readonly id: string;
  readonly name: string;
  readonly driver: string;
  /** Set if the network is a bridge whose packets the guests' rules see. */
  readonly bridge?: ContainerNetwork;
}

const OPTION = "com.docker.network.bridge.";
/** Swarm attaches containers to this bridge without listing their addresses, so it cannot be closed. */
const SWARM_BRIDGE = "docker_gwbridge";
const BRIDGE_ID_DIGITS = 12;
/** Docker 27, with API 1.46, began to masquerade IPv6 by default. */
const MASQUERADES_IPV6_FROM = 46;

/** Reads a Docker network. `apiMinor` is the second number of the engine's API version. */
export function readDockerNetwork(network: DockerNetwork, apiMinor: number): EngineNetwork {
  const { Id: id, Name: name, Driver: driver } = network;
  if (driver !== "bridge" || name === SWARM_BRIDGE) return { id, name, driver };
  const option = (key: string): string => network.Options?.[OPTION + key] ?? "";
  const isLocal = (subnet: string): boolean => {
    if (network.Internal === true) return true;
    if (/^(0|f|false)$/i.test(option("enable_ip_masquerade"))) return false;
    if (!isIpv6(subnet)) return option("gateway_mode_ipv4") !== "routed";
    // An older engine does not say whether it masquerades. Only private prefixes can repeat.
    if (apiMinor < MASQUERADES_IPV6_FROM) return /^f[cd]/.test(subnet);
    return option("gateway_mode_ipv6") !== "routed";
  };
  const subnets = canonicalSubnets(network.IPAM?.Config?.map(({ Subnet }) => Subnet ?? "") ?? []);
  const isDefault = option("default_bridge") === "true";
  const bridge = create(ContainerNetworkSchema, {
    title: name,
    bridge: option("name") || `br-${id.slice(0, BRIDGE_ID_DIGITS)}`,
    subnets,
    localSubnets: subnets.filter(isLocal),
    isDefault,
    projects: firstProjects(network.Labels, isDefault || option("name") !== ""),
  });
  return { id, name, driver, bridge };
}

/** Reads a Podman network. Podman masquerades each bridge that it manages, unless that is internal. */
export function readPodmanNetwork(network: PodmanNetwork): EngineNetwork {
  const { id, name, driver } = network;
  if (driver !== "bridge") return { id, name, driver };
  const subnets = canonicalSubnets(network.subnets?.map(({ subnet }) => subnet) ?? []);
  const isOwnBridge = /^(cni-)?podman\d+$/.test(network.network_interface ?? "");
  const bridge = create(ContainerNetworkSchema, {
    title: name,
    bridge: network.network_interface ?? "",
    subnets,
    localSubnets: network.options?.mode === "unmanaged" ? [] : subnets,
    isDefault: name === "podman",
    hasResolver: network.dns_enabled === true,
    projects: firstProjects(network.labels, name === "podman" || !isOwnBridge),
  });
  return { id, name, driver, bridge };
}

/** Finds the network of a container's attachment. Before the first start, that has only a name or an id. */
export function findNetwork(
  networks: readonly EngineNetwork[],
  name: string,
  { NetworkID }: Attachment,
): EngineNetwork | undefined {
  return (
    networks.find(({ id }) => id === NetworkID) ??
    networks.find((each) => each.name === name) ??
    networks.find(({ id }) => id.startsWith(name))
  );
}

/**
 * A network without any project stays closed. One that `mayBeShared` must not: builds use the default
 * bridge, and a bridge that someone has named can have virtual machines.
 */
function firstProjects(labels: Labels | null | undefined, mayBeShared: boolean): string[] {
  return [...(mayBeShared ? [""] : []), ...creatorsOfNetwork(labels ?? {})];
}

function canonicalSubnets(subnets: readonly string[]): string[] {
  return subnets.filter((subnet) => subnet !== "").map(normalizeCidr);
}
