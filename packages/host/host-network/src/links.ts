/** The host's interfaces, with their addresses. */
import { type Netns, withSocket } from "@ringwall/netlink";
import { listCached } from "./events/listing-cache.ts";
import { ADDRESS_DUMP, addressDumpOf } from "./rtnetlink/address-messages.ts";
import { dump, dumpFrom } from "./rtnetlink/dump.ts";
import {
  decodeLink,
  encodeGetLink,
  LINK_DUMP,
  type LinkMessage,
} from "./rtnetlink/link-messages.ts";
import { send } from "./rtnetlink/send.ts";

/** A network interface. */
export interface Link {
  readonly name: string;
  readonly index: number;
  /** Empty for a physical interface. */
  readonly kind: string;
  /** The bridge of which it is a port. Undefined if there is none, or if it has no carrier. */
  readonly bridge: string | undefined;
  readonly isPromiscuous: boolean;
  /** True for a bridge port that can get its own frames back. */
  readonly isHairpin?: boolean;
  /** The bridge of which it is a port, even without a carrier. */
  readonly master?: string | undefined;
  /** True for a veth whose other end is in this namespace too, such as one that joins two bridges. */
  readonly hasLocalPeer?: boolean;
  readonly isUp?: boolean;
  /** True for a bridge that learns no MAC addresses from link-local frames, such as LLDP. */
  readonly ignoresLinkLocal?: boolean;
  /** For a tunnel: its UDP port, and its fixed remote end. */
  readonly udpPort?: number | undefined;
  readonly remote?: string | undefined;
  readonly addresses?: readonly LinkAddress[];
}

export interface LinkAddress {
  readonly address: string;
  readonly length: number;
  readonly isGlobal: boolean;
}

/** The kinds of interface that attach a guest to a bridge. A tap device has the kind `tun`. */
export const PORT_KINDS: readonly string[] = ["tun", "veth"];

/** True for a bridge port with a carrier, behind which a guest may be. */
export function isGuestPort({ kind, bridge, hasLocalPeer }: Link): boolean {
  return bridge !== undefined && PORT_KINDS.includes(kind) && hasLocalPeer !== true;
}

/** Lists the host's interfaces. `isPromiscuous` may be minutes old: see `NetworkReader.inspect`. */
export function listLinks(netns: Netns): Promise<readonly Link[]> {
  const run = () => dumpLinks(netns);
  return listCached({ netns, key: "links", parts: ["link", "address"], run });
}

/** Asks the kernel for these links, and returns by index those that still exist. */
export async function readLinksAgain(
  netns: Netns,
  links: readonly Link[],
): Promise<ReadonlyMap<number, LinkMessage>> {
  const requests = links.map(({ index }) => encodeGetLink(index));
  const { items, errors } = await send(netns, requests, (reply) => [decodeLink(reply)]);
  const error = errors.find(({ errno }) => errno !== "ENODEV");
  if (error !== undefined) throw error;
  return new Map(items.map((link) => [link.index, link]));
}

/**
 * Returns, by index, the global addresses in the namespace behind each of these ports that has a carrier now.
 * There are none behind a tap device, or in a namespace that cannot be read.
 */
export async function readAddressesBehind(
  netns: Netns,
  ports: readonly Link[],
): Promise<Map<number, string[]>> {
  const behind = new Map<number, string[]>();
  for (const [index, { hasCarrier, hasLocalPeer, peerNetns }] of await readLinksAgain(
    netns,
    ports,
  )) {
    if (!hasCarrier || hasLocalPeer) continue;
    const all =
      peerNetns === undefined ? [] : await dump(netns, addressDumpOf(peerNetns)).catch(() => []);
    behind.set(
      index,
      all.flatMap(({ address, isGlobal }) => (isGlobal ? address : [])),
    );
  }
  return behind;
}

function dumpLinks(netns: Netns): Promise<Link[]> {
  return withSocket("route", netns, async (socket) => {
    const links = await dumpFrom(socket, LINK_DUMP);
    const addresses = Map.groupBy(await dumpFrom(socket, ADDRESS_DUMP), ({ link }) => link);
    const names = new Map(links.map(({ index, name }) => [index, name]));
    return links.map(({ bridgeIndex, hasCarrier, filters: _, peerNetns: __, ...link }) => {
      const master = bridgeIndex === undefined ? undefined : names.get(bridgeIndex);
      const own = (addresses.get(link.index) ?? []).map(({ link: _, ...address }) => address);
      return { ...link, master, bridge: hasCarrier ? master : undefined, addresses: own };
    });
  });
}
