import type { WorkloadSpec } from "@ringwall/policy";
import { covers, peerText } from "./addresses.ts";

/** The addresses, as peers, that have a meaning of their own on one host. */
export interface OracleSite {
  /** The host's id. */
  readonly id: string;
  /** Those that the host masquerades. */
  readonly local: readonly string[];
  /** The host's own on its private bridges. */
  readonly bridges: readonly string[];
  /** Those of any host's guests that lie in the subnets of these bridges. */
  readonly inSubnets: readonly string[];
  /** Those that a guest of another host has too. */
  readonly shared: readonly string[];
}

type Members = readonly { readonly workload: WorkloadSpec }[];

const known = new WeakMap<Members, Map<string, OracleSite>>();

export function isVmOrContainer({ host, local, labels }: WorkloadSpec): boolean {
  return host !== undefined && (local !== undefined || !("kubernetes.io/namespace" in labels));
}

/** Returns a host's addresses on the bridges that no other machine routes to. */
export function privateBridges(workload: WorkloadSpec): string[] {
  const { host, addresses, bridgeAddresses = [], routedBridges = [] } = workload;
  if (host !== undefined) return [];
  return bridgeAddresses.filter(
    (each) => addresses.includes(each) && !routedBridges.includes(each),
  );
}

/** Returns the site of a workload, unless it gets the policy that it would get on any host. */
export function siteAround(owner: WorkloadSpec, members: Members): OracleSite | undefined {
  const id = owner.host ?? owner.id;
  const sites = known.get(members) ?? new Map<string, OracleSite>();
  known.set(members, sites);
  const site = sites.get(id) ?? siteOf(id, members);
  sites.set(id, site);
  const { local, bridges, inSubnets, shared } = site;
  // A host never filters calls to itself.
  const ofGuests = owner.host === undefined ? [] : bridges;
  return [local, ofGuests, inSubnets, shared].some(({ length }) => length > 0) ? site : undefined;
}

function siteOf(id: string, members: Members): OracleSite {
  const workloads = members.map(({ workload }) => workload);
  const host = workloads.find((each) => each.id === id && each.host === undefined);
  const guests = workloads.filter(isVmOrContainer);
  const own = guests.filter((each) => each.host === id);
  const subnets = host?.privateSubnets ?? [];
  const notLocal = ({ addresses, local }: WorkloadSpec) =>
    addresses.filter((each) => !local?.addresses.includes(each));
  const exposed = (some: readonly WorkloadSpec[]) =>
    own.length + subnets.length === 0
      ? []
      : some
          .flatMap((each) => (each.local?.mayBeRouted ? each.addresses : notLocal(each)))
          .map(peerText);
  const foreign = exposed(guests.filter((each) => each.host !== id));
  return {
    id,
    local: own.flatMap(({ local }) => local?.addresses ?? []).map(peerText),
    bridges: (host ? privateBridges(host) : []).map(peerText),
    inSubnets: exposed(guests).filter((each) => subnets.some((subnet) => covers(subnet, each))),
    shared: own
      .flatMap(notLocal)
      .map(peerText)
      .filter((each) => foreign.includes(each)),
  };
}
