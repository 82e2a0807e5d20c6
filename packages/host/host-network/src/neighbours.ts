/** The host's neighbours, and the forwarding entries of its bridges and VXLAN devices. */
import { encodeAddress, type Netns } from "@ringwall/netlink";
import { listCached } from "./events/listing-cache.ts";
import { listLinks } from "./links.ts";
import { dump } from "./rtnetlink/dump.ts";
import {
  encodeSolicitation,
  type ForwardingEntry,
  forwardingDump,
  NEIGHBOUR_DUMP,
  type Neighbour,
} from "./rtnetlink/neighbour-messages.ts";
import { send } from "./rtnetlink/send.ts";

/** An address to ask for, and the interface on which to ask. */
export interface Solicitation {
  readonly address: string;
  readonly device: string;
}

export function listNeighbours(netns: Netns): Promise<readonly Neighbour[]> {
  return dump(netns, NEIGHBOUR_DUMP);
}

/** Lists the forwarding entries of the link with this index. Default: those of all links. */
export function listForwarding(netns: Netns, index?: number): Promise<readonly ForwardingEntry[]> {
  const run = () => dump(netns, forwardingDump(index));
  return listCached({ netns, key: `forwarding ${index}`, parts: ["link", "fdb"], run });
}

/**
 * Makes the kernel send an ARP request or a neighbour solicitation for each address. The host needs no
 * address on the device. Static neighbour entries are skipped, because this would replace them.
 */
export async function solicit(netns: Netns, targets: readonly Solicitation[]): Promise<void> {
  if (targets.length === 0) return;
  const indexes = new Map((await listLinks(netns)).map(({ name, index }) => [name, index]));
  const fixed = (await listNeighbours(netns)).filter(({ isStatic }) => isStatic);
  const skipped = new Set(fixed.map(({ link, address }) => `${link} ${address}`));
  const requests = targets.flatMap(({ address, device }) => {
    const [link, bytes] = [indexes.get(device), encodeAddress(address)];
    const key = `${link} ${address}`;
    if (link === undefined || bytes === undefined || skipped.has(key)) return [];
    skipped.add(key);
    return encodeSolicitation(link, bytes);
  });
  // A device may be gone, or have IPv6 turned off. The caller notices a guest that does not answer.
  await send(netns, requests);
}
