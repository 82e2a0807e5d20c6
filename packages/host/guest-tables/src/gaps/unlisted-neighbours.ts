/** Finds the containers and VMs that share a private bridge with a guest of the guests file. */
import { isIpv6 } from "@ringwall/addresses";
import {
  type HostNetwork,
  hostOnlyBridges,
  isGuestPort,
  listForwarding,
  listNeighbours,
  type Netns,
} from "@ringwall/host-network";
import type { Placement } from "../ports/placements.ts";
import type { CompiledTable } from "../table/compile-table.ts";

interface BridgeHost {
  readonly network: HostNetwork;
  /** Empty unless the table enforces. */
  readonly placements: readonly Placement[];
  readonly netns: Netns;
}

/** Names each neighbour by its address if the host knows that, or else by its port. */
export async function findUnlistedNeighbours(
  { bindings, perimeter }: CompiledTable,
  { network, placements, netns }: BridgeHost,
): Promise<readonly string[]> {
  const inFile = placements.filter(({ address, run }) => !run && !bindings.get(address)?.isPod);
  if (inFile.length === 0) return [];
  const { links } = network;
  const bridges = hostOnlyBridges(network);
  // A guest network closes unlisted addresses.
  for (const name of perimeter.guestBridges) bridges.delete(name);
  for (const { name } of perimeter.bridges.closed) bridges.delete(name);
  const masters = new Map(links.map(({ index, master }) => [index, master]));
  const shared = new Set(inFile.map(({ port }) => masters.get(port)));
  const placed = new Set(placements.map(({ port }) => port));
  const ports = links
    .filter(isGuestPort)
    .filter(
      ({ bridge = "", index }) => bridges.has(bridge) && shared.has(bridge) && !placed.has(index),
    );
  if (ports.length === 0) return [];
  const stations = await listForwarding(netns);
  const neighbours = (await listNeighbours(netns)).filter(({ address }) => !isIpv6(address));
  // A listed guest has no port until its policy has arrived.
  const mayBeListed = [...bindings.values()].some(({ isWaiting, run }) => isWaiting && !run);
  return ports.flatMap(({ name, index, bridge }) => {
    const macs = stations.flatMap(({ link, mac }) => (link === index ? (mac ?? []) : []));
    const address = neighbours.find(({ mac = "" }) => macs.includes(mac))?.address;
    if (address === undefined) return mayBeListed ? [] : `${name} on ${bridge}`;
    return bindings.has(address) ? [] : `${address} on ${bridge}`;
  });
}
