import { AGGREGATE_PREFIX_LENGTH, isIpv6, packetCidr } from "@ringwall/addresses";
import { isCidr } from "../cidr.ts";
import type { WorkloadSpec } from "../model.ts";

/** Says why an address of a pool gets no rule. */
export const POOL_REASON = "the next container would inherit a rule for its address";

/** Says how a container of a pool gets a rule. */
export const POOL_REMEDY =
  "Admit its project with a Containers document, or let the job run again if it is admitted. The rule can then name its labels.";

/** In place of a host's id: the pools that every host sees, and the local pools of all hosts. */
const [ROUTED, ANY_HOST] = ["*", "?"];

/** The workload that sees an address. */
export interface PoolViewer {
  readonly workload: string;
  /** The host of a deleted container is unknown, so it may have seen the pools of any. */
  readonly isContainer?: boolean;
}

/**
 * The subnets in which container engines give each address to one container after another. It matters who
 * sees an address: on a host with the Docker network 172.20.0.0/16, 172.20.0.5 is a container, while
 * for all other hosts it can be a real machine.
 */
export class ContainerPools {
  /** The host that has each subnet, by the site that sees it and the subnet. */
  readonly #owners = new Map<string, string>();
  /** The same for the /24 or /48 around each subnet that is smaller. */
  readonly #aggregates = new Map<string, string>();
  readonly #lengths = new Set<number>();
  readonly #hosts = new Map<string, string>();

  constructor(workloads: readonly WorkloadSpec[]) {
    for (const { id, host = id, containerSubnets } of workloads) {
      this.#hosts.set(id, host);
      for (const subnet of containerSubnets?.local ?? []) this.#add(id, subnet, [id, ANY_HOST]);
      for (const subnet of containerSubnets?.routed ?? []) this.#add(id, subnet, [ROUTED]);
    }
  }

  /** Returns the host whose pool contains an address or a prefix. */
  ownerOf(viewer: PoolViewer, cidr: string): string | undefined {
    const [address, own] = packetCidr(cidr).split("/");
    for (const length of this.#lengths) {
      if (length > Number(own)) continue;
      const owner = this.#find(this.#owners, viewer, packetCidr(`${address}/${length}`));
      if (owner !== undefined) return owner;
    }
    return undefined;
  }

  /** True if a host may have recorded an address of a pool as this address, /24 or /48. */
  mayBePooled(viewer: PoolViewer, recorded: string): boolean {
    if (this.#lengths.size === 0) return false;
    const owner = this.ownerOf(viewer, recorded) ?? this.#find(this.#aggregates, viewer, recorded);
    return owner !== undefined;
  }

  #add(owner: string, text: string, sites: readonly string[]): void {
    if (!isCidr(text)) return;
    const subnet = packetCidr(text);
    const [address, length] = subnet.split("/");
    const aggregated = AGGREGATE_PREFIX_LENGTH[isIpv6(subnet) ? 6 : 4];
    this.#lengths.add(Number(length));
    for (const site of sites) {
      this.#owners.set(`${site} ${subnet}`, owner);
      if (Number(length) > aggregated)
        this.#aggregates.set(`${site} ${packetCidr(`${address}/${aggregated}`)}`, owner);
    }
  }

  #find(
    owners: ReadonlyMap<string, string>,
    { workload, isContainer }: PoolViewer,
    prefix: string,
  ): string | undefined {
    const site = this.#hosts.get(workload) ?? (isContainer ? ANY_HOST : workload);
    return owners.get(`${site} ${prefix}`) ?? owners.get(`${ROUTED} ${prefix}`);
  }
}
