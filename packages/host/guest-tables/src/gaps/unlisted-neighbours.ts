/** Finds the containers and VMs that share a private bridge with a guest of the guests file. */
import {
  type HostNetwork,
  hostOnlyBridges,
  isGuestPort,
  listWithIp,
  type ReadHostFile,
} from "@ringwall/host-network";
import type { Placement } from "../ports/placements.ts";
import type { CompiledTable } from "../table/compile-table.ts";

interface BridgeHost {
  readonly network: HostNetwork;
  /** Empty unless the table enforces. */
  readonly placements: readonly Placement[];
  /** The command that runs `ip`. */
  readonly ip: readonly string[];
  readonly read: ReadHostFile;
}

/** A complete entry of /proc/net/arp: its address, type, flags and MAC address. */
const ARP_ENTRY = /^(?<address>[\d.]+) +\w+ +0x[1-9a-f]\w* +(?<mac>\S+)/gm;

/** Names each neighbour by its address if the host knows that, or else by its port. Never rejects. */
export async function findUnlistedNeighbours(
  { bindings, perimeter }: CompiledTable,
  { network, placements, ip, read }: BridgeHost,
): Promise<readonly string[]> {
  const inFile = placements.filter(({ address, run }) => !run && !bindings.get(address)?.isPod);
  if (inFile.length === 0) return [];
  const { links = [] } = network;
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
  const stations = await listWithIp([...ip.slice(0, -1), "bridge"], "fdb show", "fdb").catch(
    () => [],
  );
  const neighbours = [...((await read("/proc/net/arp")) ?? "").matchAll(ARP_ENTRY)];
  // A listed guest has no port until its policy has arrived.
  const mayBeListed = [...bindings.values()].some(({ isWaiting, run }) => isWaiting && !run);
  return ports.flatMap(({ name, bridge }) => {
    const macs = stations.filter(({ ifname }) => ifname === name).map(({ mac }) => mac);
    const address = neighbours.find(({ groups }) => macs.includes(groups?.mac))?.groups?.address;
    if (address === undefined) return mayBeListed ? [] : `${name} on ${bridge}`;
    return bindings.has(address) ? [] : `${address} on ${bridge}`;
  });
}
