/**
 * A host and its guests form a site. A guest's local address has a meaning only on its site, where it
 * stands for that guest alone. See docs/adr/0044-masqueraded-addresses-are-local.md.
 */
import { isIpv6 } from "@ringwall/addresses";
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

/**
 * Returns a function that lists the addresses at which selectors match a workload in the policies of
 * a site. `admits` is true for an inbound allow rule. `workloads` must include the site's guests.
 */
export function addressesOnSite(
  site: string,
  workloads: readonly WorkloadSpec[],
): (spec: WorkloadSpec, admits: boolean) => readonly string[] {
  const own = new Set(
    workloads.flatMap((spec) => (spec.local && siteOf(spec) === site ? spec.local.addresses : [])),
  );
  return (spec, admits) => {
    const isHere = siteOf(spec) === site;
    return spec.addresses.filter((address) => {
      if (!isLocalAddress(spec, address)) return !own.has(address);
      return isHere || (spec.local?.mayBeRouted === true && !admits && !own.has(address));
    });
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
