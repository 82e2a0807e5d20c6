/** Reads the counters of the source checks, and assigns them to guests. */

import type { Link } from "@ringwall/host-network";
import { isJsonObject, type NftLister } from "@ringwall/nftables";
import { createSourceDrops, isLinkText, SourceDropKind, type SourceDrops } from "@ringwall/wire";
import { DROP_SETS, UNBOUND_PORT } from "./drop-counters.ts";

/** One element of a set of counters. */
interface Counter {
  /** The interface's index, or from nft its name. */
  readonly link: string;
  readonly kind: SourceDropKind;
  readonly wasUnbound: boolean;
  /** The IP or MAC address; empty in the totals. */
  readonly source: string;
  readonly packets: number;
}

/** The counters of one table. */
export type Counters = Readonly<Record<"totals" | "byAddress" | "byMac", readonly Counter[]>>;

/** Finds guests' workload ids. Each returns undefined if there is no such guest. */
export interface Senders {
  ofLink(link: Link): string | undefined;
  ofAddress(address: string): string | undefined;
  ofMac(mac: string): string | undefined;
}

const { FORGED_ADDRESS, UNEXPECTED_LINK, UNROUTED_ADDRESS } = SourceDropKind;

/** Returns undefined if nothing was dropped. */
export async function readCounters(lister: NftLister): Promise<Counters | undefined> {
  if (await lister.areKnownEmpty([DROP_SETS.all])) return undefined;
  const read = async (set: string) => (await lister.listElements(set)).flatMap(readCounter);
  const totals = await read(DROP_SETS.all);
  if (totals.length === 0) return undefined;
  const byAddress = [...(await read(DROP_SETS.ip)), ...(await read(DROP_SETS.ip6))];
  return { totals, byAddress, byMac: await read(DROP_SETS.mac) };
}

function readCounter(listed: unknown): Counter[] {
  const { val, counter } = isJsonObject(listed) && isJsonObject(listed.elem) ? listed.elem : {};
  if (!isJsonObject(val) || !Array.isArray(val.concat) || !isJsonObject(counter)) return [];
  const [link, mark, source = ""]: unknown[] = val.concat;
  const kind = Object.values(SourceDropKind).find((each) => each === Number(mark) % UNBOUND_PORT);
  const wasUnbound = Number(mark) >= UNBOUND_PORT;
  const packets = Number(counter.packets);
  return kind === undefined
    ? []
    : [{ link: String(link), kind, wasUnbound, source: String(source), packets }];
}

/** The counters of one link and kind. Both lists start with the most packets. */
interface Tally {
  readonly total: Counter;
  readonly addresses: readonly Counter[];
  readonly stations: readonly Counter[];
}

type Share = Pick<SourceDrops, "workload" | "kind" | "address"> & { readonly packets: number };

/** Returns the drops by their senders. Those of a link that is gone are left out. */
export function assignDrops(
  { totals, byAddress, byMac }: Counters,
  links: readonly Link[],
  senders: Senders,
): SourceDrops[] {
  return totals.flatMap((total) => {
    const link = links.find(({ name, index }) => [name, String(index)].includes(total.link));
    // A bridged packet has no input interface after routing.
    if (link === undefined && total.link !== "0") return [];
    const partsOf = (counters: readonly Counter[]) =>
      counters
        .filter(({ link, kind }) => link === total.link && kind === total.kind)
        .filter(({ wasUnbound }) => wasUnbound === total.wasUnbound)
        .sort((a, b) => b.packets - a.packets);
    const tally = { total, addresses: partsOf(byAddress), stations: partsOf(byMac) };
    const owner = link && senders.ofLink(link);
    const shares = owner ? ownerShares(owner, tally, senders) : sharesOfSenders(tally, senders);
    const name = link !== undefined && isLinkText(link.name) ? link.name : "";
    return shares.map(({ packets, ...share }) =>
      createSourceDrops({ ...share, packets: BigInt(packets), link: name }),
    );
  });
}

/** Whatever arrives on a guest's own link is from that guest. */
function ownerShares(workload: string, { total, addresses }: Tally, senders: Senders): Share[] {
  const foreign = addresses.find(({ source }) => senders.ofAddress(source) !== workload);
  // A guest's link can be newer than its route and its binding.
  const hadNoRoute = total.kind === UNROUTED_ADDRESS && addresses.length > 0 && !foreign;
  if (total.wasUnbound || hadNoRoute) return [];
  const kind = foreign && total.kind === UNEXPECTED_LINK ? FORGED_ADDRESS : total.kind;
  const address = (foreign ?? addresses[0])?.source ?? "";
  return [{ workload, kind, packets: total.packets, address }];
}

/**
 * On a bridge, the MAC address tells the sender, because a pod's IP address is soon another pod's. A
 * guest's address on a link without a guest counts for that guest, whose own packets these may be.
 */
function sharesOfSenders({ total, addresses, stations }: Tally, senders: Senders): Share[] {
  const sample = addresses.find(({ source }) => senders.ofAddress(source) === undefined)?.source;
  const byStation = ({ source, packets }: Counter): Share[] => {
    const workload = senders.ofMac(source);
    const address = (stations.length === 1 && addresses[0]?.source) || "";
    return workload ? [{ workload, kind: total.kind, packets, address }] : [];
  };
  const byHolder = ({ source: address, packets }: Counter): Share[] => {
    const workload = senders.ofAddress(address);
    const kind = total.kind === FORGED_ADDRESS ? UNEXPECTED_LINK : total.kind;
    return workload ? [{ workload, kind, packets, address }] : [];
  };
  const isByStation = stations.length > 0 && total.kind !== UNEXPECTED_LINK;
  const known = isByStation ? stations.flatMap(byStation) : addresses.flatMap(byHolder);
  const packets = known.reduce((left, share) => left - share.packets, total.packets);
  const address = sample ?? addresses[0]?.source ?? "";
  return packets > 0 ? [...known, { workload: "", kind: total.kind, packets, address }] : known;
}
