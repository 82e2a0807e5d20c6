/** Lists links and asks for neighbours with the `ip` program. */

import { runProgram } from "@ringwall/basics/run-program";
import { isJsonObject, listCached, type NetworkPart } from "@ringwall/nftables";

const TIMEOUT_MS = 10_000;

/** The events that can change each kind of listing. IPv4 routes vanish silently with their link or address. */
const PARTS = {
  links: ["link", "address"],
  routes: ["link", "address", "route"],
  fdb: ["link", "fdb"],
} as const satisfies Record<string, readonly NetworkPart[]>;

/** Any other name is a wrapper, which can act on another network namespace. */
const SYSTEM_PROGRAMS = ["ip", "bridge"];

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

/** An address to ask for, and the interface on which to ask. */
export interface Solicitation {
  readonly address: string;
  readonly device: string;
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

/** Lists the host's interfaces. `isPromiscuous` may be minutes old: see `refreshPromiscuity`. */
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

/**
 * Makes the kernel send an ARP request or a neighbour solicitation for each address. The host needs no
 * address on the device. Static neighbour entries are skipped, because this would replace them.
 */
export async function solicit(
  ip: readonly string[],
  targets: readonly Solicitation[],
): Promise<void> {
  if (targets.length === 0) return;
  const entries = await listWithIp(ip, "neigh show nud permanent nud noarp");
  const fixed = new Set(entries.map(({ dst, dev }) => `${dst} dev ${dev}`));
  const commands = [...new Set(targets.map(({ address, device }) => `${address} dev ${device}`))]
    .filter((entry) => !fixed.has(entry))
    .map(solicitCommands);
  // A device may be gone, or have IPv6 turned off. A guest that stays unknown is reported.
  await run(ip, "-force -batch -", commands.join("")).catch(() => undefined);
}

/** Returns the commands that reset the neighbour entry `ADDRESS dev DEVICE` and resolve it again. */
export function solicitCommands(entry: string): string {
  return `neigh replace ${entry} nud none\nneigh replace ${entry} nud none use\n`;
}

/** Keeps a bridge from learning MAC addresses from link-local frames. Rejects if `ip` is too old for that. */
export async function ignoreLinkLocal(ip: readonly string[], bridge: string): Promise<void> {
  await run(ip, `link set dev ${bridge} type bridge no_linklocal_learn 1`);
}

/** Lets bridge ports get their own frames back. A port that fails, or is gone, does not stop the others. */
export async function turnOnHairpin(ip: readonly string[], ports: readonly Link[]): Promise<void> {
  const commands = ports.map(({ name }) => `link set dev ${name} type bridge_slave hairpin on\n`);
  if (ports.length > 0) await run(ip, "-force -batch -", commands.join(""));
}

/**
 * Runs a command of `ip` or `bridge`, and returns the objects that it lists. With a `kind`, the last
 * result is reused while the kernel has reported no change.
 */
export async function listWithIp(
  ip: readonly string[],
  command: string,
  kind?: keyof typeof PARTS,
): Promise<Readonly<Record<string, unknown>>[]> {
  const list = () => run(ip, `-json ${command}`);
  const isCached = kind !== undefined && SYSTEM_PROGRAMS.includes(ip.at(-1) ?? "");
  const text = isCached
    ? listCached({ command: ip, args: [command], parts: PARTS[kind], run: list })
    : list();
  const listed: unknown = JSON.parse(await text);
  return Array.isArray(listed) ? listed.filter(isJsonObject) : [];
}

async function run(
  [binary = "ip", ...rest]: readonly string[],
  command: string,
  input = "",
): Promise<string> {
  const args = [...rest, ...command.split(" ")];
  const { ok, output, errorText, signal } = await runProgram(binary, args, input, TIMEOUT_MS);
  if (!ok) throw new Error(`${rest.at(-1) ?? binary} ${command} failed: ${signal ?? errorText}`);
  return output;
}
