/**
 * A host and its guests form a site. A guest's local address has a meaning only on its site, where it
 * stands for that guest alone. See ADR 44.
 */
import { isIpv6, prefixMatcher } from "@ringwall/addresses";
import { isHostedPod } from "./cluster/services.ts";
import type { PublishedPortSpec, WorkloadSpec } from "./model.ts";

/** Returns the id of the host on which a workload's policy is enforced. */
export function siteOf({ id, host }: Pick<WorkloadSpec, "id" | "host">): string {
  return host ?? id;
}

export function isLocalAddress({ local }: WorkloadSpec, address: string): boolean {
  return local?.addresses.includes(address) === true;
}

/** Returns the addresses from which other machines can get a workload's packets. */
export function visibleAddresses(spec: WorkloadSpec): readonly string[] {
  const { addresses, local } = spec;
  return local ? addresses.filter((address) => !isLocalAddress(spec, address)) : addresses;
}

/** True for a VM or a container. A pod's cluster assigns each address once, and Ringwall does not see its NAT. */
export function isMachineGuest(spec: WorkloadSpec): boolean {
  return spec.host !== undefined && (spec.local !== undefined || !isHostedPod(spec));
}

/** Returns the addresses of a VM or a container that the rules of other hosts can name. */
export function exposedAddresses(spec: WorkloadSpec): readonly string[] {
  if (!isMachineGuest(spec)) return [];
  return spec.local?.mayBeRouted ? spec.addresses : visibleAddresses(spec);
}

/** What a rule does, as far as that decides which addresses its selectors match. */
export interface RuleUse {
  readonly isInbound: boolean;
  readonly isAllow: boolean;
}

/**
 * Returns a function that lists the addresses at which selectors match a workload in the policies of a
 * site. `workloads` come from `withPeerAddresses`, and include the site's host and guests.
 */
export function addressesOnSite(
  site: string,
  workloads: readonly WorkloadSpec[],
): (spec: WorkloadSpec, use: RuleUse) => readonly string[] {
  const host = workloads.find((spec) => spec.id === site && spec.host === undefined);
  const guests = workloads.filter((spec) => spec.host === site && isMachineGuest(spec));
  const local = new Set(guests.flatMap((spec) => spec.local?.addresses ?? []));
  const own = new Set(guests.flatMap(({ addresses }) => addresses));
  const gateways = host?.bridgeAddresses ?? [];
  const isPrivate = prefixMatcher(host?.privateSubnets ?? []);
  const foreign = new Set(
    workloads.flatMap((spec) => (spec.host === site ? [] : exposedAddresses(spec))),
  );
  return (spec, { isInbound, isAllow }) => {
    const isGuest = guests.includes(spec);
    const matched = spec.addresses.filter((address) => {
      if (local.has(address)) return isGuest && isLocalAddress(spec, address);
      if (!isInbound && gateways.includes(address)) return false;
      const isTaken = isPrivate(address)
        ? own.has(address) || foreign.has(address)
        : isAllow && own.has(address) && foreign.has(address);
      if (isTaken) return isGuest;
      if (!isLocalAddress(spec, address)) return true;
      return spec.local?.mayBeRouted === true && !(isInbound && isAllow);
    });
    if (spec !== host || isInbound) return matched;
    return [...matched, ...gateways.filter((address) => !local.has(address))];
  };
}

/** Returns the addresses at which other machines call a published port. A bridge's are of no use to them. */
export function listeningAddresses(
  { hostAddress }: PublishedPortSpec,
  host: WorkloadSpec | undefined,
): readonly string[] {
  const isWildcard = isWildcardAddress(hostAddress);
  return (host?.addresses ?? []).filter(
    (each) =>
      (isWildcard ? isIpv6(each) === isIpv6(hostAddress) : each === hostAddress) &&
      !host?.bridgeAddresses?.includes(each),
  );
}

/** Returns the `listeningAddresses` that need no proxy. The kernel translates only within one IP version. */
export function publishedAddresses(
  published: PublishedPortSpec,
  host: WorkloadSpec | undefined,
): readonly string[] {
  const isAlike = (address: string) => isIpv6(address) === isIpv6(published.hostAddress);
  return published.addresses.some(isAlike) ? listeningAddresses(published, host) : [];
}

/** True if a port that is published at this address is open at all of its IP version. */
export function isWildcardAddress(hostAddress: string): boolean {
  return hostAddress === "0.0.0.0" || hostAddress === "::";
}
