/** The host's interfaces, as `ip` lists them. */
import { isJsonObject } from "@ringwall/nftables";
import { listWithIp } from "./ip-tool.ts";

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
export async function listLinks(ip: readonly string[]): Promise<Link[]> {
  return (await listWithIp(ip, "-details address show", "links")).map(readLink);
}

function readLink(listed: Readonly<Record<string, unknown>>): Link {
  const { ifname, ifindex, linkinfo, master, flags, promiscuity, link_netnsid, addr_info } = listed;
  const objectOf = (value: unknown) => (isJsonObject(value) ? value : {});
  const { info_kind = "", info_data, info_slave_kind, info_slave_data } = objectOf(linkinfo);
  const { port, remote, no_linklocal_learn } = objectOf(info_data);
  const has = (flag: string) => Array.isArray(flags) && flags.includes(flag);
  const bridge = info_slave_kind === "bridge" ? String(master) : undefined;
  const addresses = (Array.isArray(addr_info) ? addr_info : []).map(objectOf);
  return {
    name: String(ifname),
    index: Number(ifindex),
    kind: String(info_kind),
    bridge: has("LOWER_UP") ? bridge : undefined,
    isPromiscuous: Number(promiscuity) > 0,
    isHairpin: objectOf(info_slave_data).hairpin === true,
    master: bridge,
    hasLocalPeer: info_kind === "veth" && link_netnsid === undefined,
    isUp: has("UP"),
    ignoresLinkLocal: no_linklocal_learn === 1,
    udpPort: typeof port === "number" ? port : undefined,
    remote: typeof remote === "string" ? remote : undefined,
    addresses: addresses.flatMap(({ local, prefixlen, scope }) =>
      typeof local === "string"
        ? { address: local, length: Number(prefixlen), isGlobal: scope === "global" }
        : [],
    ),
  };
}
