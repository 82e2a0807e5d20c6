import { readFile } from "node:fs/promises";
import { endianness } from "node:os";
import { formatIp, ipOfBytes, packetCidr } from "@ringwall/addresses";

/** State code of a listening socket in /proc/net. For UDP, that is an unconnected socket. */
const LISTENING = { tcp: "0A", udp: "07" } as const;

/** State codes of TCP connections on which this host may still answer: established, half open, half closed. */
const OPEN_STATES = ["01", "03", "08"];

type Transport = keyof typeof LISTENING;

/** Reads a file under /proc. */
export type ReadProc = (path: string) => Promise<string>;

const readProc: ReadProc = (path) => readFile(path, "utf8");

/** Returns the listening TCP and UDP ports of this network namespace, for IPv4 and IPv6. */
export async function listeningPorts(
  read: ReadProc = readProc,
): Promise<Readonly<Record<Transport, ReadonlySet<number>>>> {
  const portsOf = async (protocol: Transport) => {
    const sockets = await listSockets(protocol, read);
    return new Set(
      sockets.flatMap(({ port, state }) => (state === LISTENING[protocol] ? port : [])),
    );
  };
  return { tcp: await portsOf("tcp"), udp: await portsOf("udp") };
}

/** Counts the open TCP connections to some of this network namespace's ports. */
export async function countConnections(ports: readonly number[]): Promise<number> {
  const sockets = await listSockets("tcp", readProc);
  return sockets.filter(({ port, state }) => ports.includes(port) && OPEN_STATES.includes(state))
    .length;
}

/** An open TCP connection at a listening port. IPv4-mapped addresses are given as IPv4. */
export interface AcceptedSocket {
  readonly address: string;
  readonly port: number;
  readonly source: string;
  readonly sourcePort: number;
}

/** Lists the open TCP connections at the listening ports of this network namespace. */
export async function acceptedSockets(read: ReadProc = readProc): Promise<AcceptedSocket[]> {
  const sockets = await listSockets("tcp", read);
  const listening = new Set(
    sockets.filter(({ state }) => state === LISTENING.tcp).map(({ port }) => port),
  );
  return sockets
    .filter(({ port, state }) => listening.has(port) && OPEN_STATES.includes(state))
    .map(({ local, port, remote }) => ({
      address: addressOf(local),
      port,
      source: addressOf(remote),
      sourcePort: portOf(remote),
    }));
}

/** Returns the user ids of the sockets at each local port. Sockets that no process holds are left out. */
export async function socketOwners(
  read: ReadProc = readProc,
): Promise<Readonly<Record<Transport, ReadonlyMap<number, readonly number[]>>>> {
  const ownersOf = async (protocol: Transport) => {
    const owners = new Map<number, number[]>();
    for (const { port, uid, inode } of await listSockets(protocol, read)) {
      const known = owners.get(port) ?? [];
      if (inode !== "0" && !known.includes(uid)) owners.set(port, [...known, uid]);
    }
    return owners;
  };
  return { tcp: await ownersOf("tcp"), udp: await ownersOf("udp") };
}

/** Returns the UDP ports of IPVS virtual services, which receive datagrams without having a socket. */
export async function balancedUdpPorts(read: ReadProc = readProc): Promise<readonly number[]> {
  // The file exists only while the module ip_vs is loaded. A service is a line such as `UDP  0A60000A:0035 rr`.
  const text = await read("/proc/self/net/ip_vs").catch(() => "");
  return Array.from(text.matchAll(/^UDP +\S+:([0-9A-F]{4}) /gm), ([, port = ""]) =>
    Number.parseInt(port, 16),
  );
}

interface Socket {
  /** Both ends as the kernel prints them, such as `0100007F:0050`. */
  readonly local: string;
  readonly remote: string;
  readonly port: number;
  readonly state: string;
  readonly uid: number;
  readonly inode: string;
}

/** Lists a protocol's sockets. For the columns, see https://docs.kernel.org/networking/proc_net_tcp.html. */
async function listSockets(protocol: Transport, read: ReadProc): Promise<readonly Socket[]> {
  const texts = await Promise.all(
    // A kernel without IPv6 has no `tcp6` or `udp6` file.
    [protocol, `${protocol}6`].map((name) => read(`/proc/self/net/${name}`).catch(() => "")),
  );
  return texts
    .flatMap((text) => text.split("\n"))
    .flatMap((line) => {
      const [, local = "", remote = "", state = "", , , , uid, , inode = ""] = line
        .trim()
        .split(/\s+/);
      const port = portOf(local);
      return Number.isNaN(port) ? [] : { local, remote, port, state, uid: Number(uid), inode };
    });
}

function portOf(end: string): number {
  return Number.parseInt(end.split(":").at(-1) ?? "", 16);
}

/** The kernel prints an address as 32-bit numbers in the machine's byte order. */
function addressOf(end: string): string {
  const bytes = Buffer.from(end.slice(0, end.indexOf(":")), "hex");
  if (endianness() === "LE") bytes.swap32();
  return packetCidr(formatIp(ipOfBytes(bytes))).replace(/\/\d+$/, "");
}
