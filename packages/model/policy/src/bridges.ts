/** Decides which of a host's bridges only the host and its guests see. */
import { packetCidr, prefixMatcher } from "@ringwall/addresses";
import { readBridges, readContainerSubnets, type WorkloadRecord } from "@ringwall/wire";
import { isCidr } from "./cidr.ts";
import { NODE_LABEL } from "./cluster/labels.ts";
import type { WorkloadSpec } from "./model.ts";

type Bridges = Pick<WorkloadSpec, "bridgeAddresses" | "routedBridges" | "privateSubnets">;

const NONE: readonly string[] = [];

/** Reads a record's bridges. Those in an engine's routed subnets or in a node's pod CIDRs are routed. */
export function bridgesOf({ attributes, labels, guestNetworks }: WorkloadRecord): Bridges {
  const { addresses, routed, subnets } = readBridges(attributes);
  if (addresses.length + subnets.length === 0) return {};
  const isNode = NODE_LABEL in labels;
  const isInPool = prefixMatcher([
    ...readContainerSubnets(attributes).routed,
    ...(isNode ? guestNetworks : []),
  ]);
  // If the cluster assigns no pod CIDRs, any bridge of a node may be that of its pods.
  const isRouted = (text: string) => isInPool(text) || (isNode && guestNetworks.length === 0);
  const routedBridges = addresses.filter((each) => routed.includes(each) || isRouted(each));
  const privateSubnets = subnets.filter((each) => isCidr(each) && !isRouted(each)).map(packetCidr);
  return {
    ...(addresses.length > 0 && { bridgeAddresses: addresses }),
    ...(routedBridges.length > 0 && { routedBridges }),
    ...(privateSubnets.length > 0 && { privateSubnets }),
  };
}

/** Returns the addresses that stand for a host only in the outbound rules of its own guests. */
export function privateAddresses({
  host,
  bridgeAddresses,
  routedBridges,
}: Bridges & Pick<WorkloadSpec, "host">): readonly string[] {
  if (bridgeAddresses === undefined || host !== undefined) return NONE;
  return bridgeAddresses.filter((address) => !routedBridges?.includes(address));
}

/** Returns the addresses that stand for a workload on every host: neither local ones, nor a private bridge's. */
export function fleetAddresses(record: WorkloadRecord): readonly string[] {
  const { addresses, host, localAddresses } = record;
  const hidden = host === "" ? privateAddresses(bridgesOf(record)) : localAddresses;
  return hidden.length === 0 ? addresses : addresses.filter((each) => !hidden.includes(each));
}
