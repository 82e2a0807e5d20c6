/**
 * Decides on which of the engines' networks an enforced container can turn up. On those, a container is
 * closed until it is listed. On all others, containers and image builds work as they do without Ringwall.
 */

import { prefixMatcher } from "@ringwall/addresses";
import type { AdmittedProjects } from "@ringwall/rendered";
import type { Container, ContainerList, ContainerNetwork } from "@ringwall/wire";

/** Bounds the memory of a guest whose networks keep getting new names. */
const MAX_USED_NETWORKS = 32;

/** Where a guest's containers have run. */
export interface UsedNetworks {
  /** True if one was on an engine's default network, and the guest has not moved away since. */
  readonly usedDefaultNetwork: boolean;
  /** The titles of the other networks, oldest first. `unknown` if its stored record lacks them. */
  readonly networks: readonly string[] | "unknown";
}

/** A guest that has had containers on this host. */
export interface NetworkUser extends UsedNetworks {
  readonly project: string;
  readonly service: string;
}

/** Returns the networks in which these containers have an address. */
export function networksOf(
  containers: readonly Pick<Container, "addresses">[],
  networks: readonly ContainerNetwork[],
): ContainerNetwork[] {
  const addresses = containers.flatMap((each) => each.addresses);
  return networks.filter(({ subnets }) => addresses.some(prefixMatcher(subnets)));
}

/**
 * Adds the `current` networks to those of `before`. A guest leaves the default network when all its containers
 * are replaced, because image builds need that network back.
 */
export function useNetworks(
  before: UsedNetworks | undefined,
  current: readonly ContainerNetwork[],
  isReplaced: boolean,
): UsedNetworks {
  const titles = current.filter(({ isDefault }) => !isDefault).map(({ title }) => title);
  const recorded = before === undefined || before.networks === "unknown" ? [] : before.networks;
  const former = recorded.filter((title) => !titles.includes(title));
  const staysOnDefault = before?.usedDefaultNetwork === true && !isReplaced;
  return {
    usedDefaultNetwork: staysOnDefault || current.some(({ isDefault }) => isDefault),
    networks: [...former, ...titles].slice(-MAX_USED_NETWORKS),
  };
}

/**
 * Returns the networks that an enforced project has created, has a container on, or has used before, and
 * those whose users are not known yet.
 */
export function enforcedNetworks(
  { networks }: ContainerList,
  projects: AdmittedProjects,
  known: readonly NetworkUser[],
): ContainerNetwork[] {
  const isEnforced = (project: string): boolean => projects.get(project)?.isEnforced === true;
  const guests = known.filter(({ project }) => isEnforced(project));
  const hasEnforced = [...projects.keys()].some(isEnforced);
  return networks.filter((network) => {
    const isUnclaimed = network.projects.length === 0 && !network.isDefault;
    if (isUnclaimed) return hasEnforced;
    return network.projects.some(isEnforced) || guests.some((guest) => hasUsed(guest, network));
  });
}

/**
 * Returns the networks to close without a current list, when an enforced container could stay unnoticed on any.
 * That of a NATS server is spared, or the commit that ends the enforcement could never arrive.
 */
export function blindNetworks(
  { networks }: ContainerList,
  enforced: readonly ContainerNetwork[],
  natsNetworks: readonly string[],
): ContainerNetwork[] {
  return networks.filter((each) => enforced.includes(each) || !natsNetworks.includes(each.title));
}

/** Returns the titles of the networks whose containers publish one of these ports. Undefined if none does now. */
export function findNatsNetworks(
  { containers, networks }: ContainerList,
  natsPorts: readonly number[],
): string[] | undefined {
  const servers = containers.filter(({ publishedPorts }) =>
    publishedPorts.some(({ hostPort }) => natsPorts.includes(hostPort)),
  );
  return servers.length === 0 ? undefined : networksOf(servers, networks).map(({ title }) => title);
}

function hasUsed(guest: NetworkUser, { title, isDefault, projects }: ContainerNetwork): boolean {
  if (isDefault && guest.usedDefaultNetwork) return true;
  // If either side is unknown, the guest may have used any network, but only `docker run` joins the default one.
  if (guest.networks === "unknown" || projects.length === 0)
    return !isDefault || guest.service === "";
  return guest.networks.includes(title);
}
