/** The machines and packets on which evaluators are compared with each other and with a kernel. */
import type { Packet } from "../oracle/packets.ts";

/** The workloads. */
export const HOSTS = ["h1", "h2", "h3"] as const;
/** A machine that is not a workload. */
export const OUTSIDER = "outsider";

/** A packet between two machines. */
export interface PacketProbe extends Packet {
  readonly from: string;
  readonly to: string;
}

/** The addresses of each machine. One host has two IPv4 addresses, which rules can tell apart. */
export const ADDRESSES: ReadonlyMap<string, readonly string[]> = new Map([
  ["h1", ["10.1.0.1", "fd00:1::1"]],
  ["h2", ["10.1.0.2", "10.1.1.2", "fd00:1::2"]],
  ["h3", ["10.1.0.3", "fd00:1::3"]],
  [OUTSIDER, ["10.1.0.4", "fd00:1::4"]],
]);

type Kind = readonly [protocol: number, port: number];

/** TCP, UDP and SCTP share port 80, to catch a verdict that ignores the protocol. */
const PORT_KINDS: readonly Kind[] = [
  [6, 22],
  [6, 80],
  [6, 443],
  [17, 80],
  [17, 123],
  [132, 80],
  [132, 3868],
];
/** GRE, ESP, AH, OSPF, VRRP, and an experimental number that no rule names. */
const PORTLESS_KINDS = [47, 50, 51, 89, 112, 253].map((protocol): Kind => [protocol, 0]);
/** Request types, which start a connection: echo, and timestamp or node information. */
const ICMP_KINDS: readonly Kind[] = [
  [1, 8],
  [1, 13],
];
const ICMPV6_KINDS: readonly Kind[] = [
  [58, 128],
  [58, 139],
];

/** Returns every kind of packet between every two addresses of one family on different machines. */
export function allProbes(addresses = ADDRESSES): PacketProbe[] {
  const ends = [...addresses].flatMap(([machine, list]) =>
    list.map((address) => ({ machine, address })),
  );
  return ends.flatMap(({ machine: from, address: source }) =>
    ends.flatMap(({ machine: to, address: destination }) => {
      if (from === to || isIpv6(source) !== isIpv6(destination)) return [];
      const kinds = [
        ...PORT_KINDS,
        ...PORTLESS_KINDS,
        ...(isIpv6(source) ? ICMPV6_KINDS : ICMP_KINDS),
      ];
      return kinds.map(([protocol, port]) => ({ from, to, source, destination, protocol, port }));
    }),
  );
}

export function isIpv6(address: string): boolean {
  return address.includes(":");
}

/** Returns a machine's workload id, or undefined for the outsider. */
export function workloadOf(machine: string): string | undefined {
  return machine === OUTSIDER ? undefined : machine;
}

export function describeProbe({
  from,
  to,
  source,
  destination,
  protocol,
  port,
}: PacketProbe): string {
  return `${from} (${source}) to ${to} (${destination}), protocol ${protocol}, port or type ${port}`;
}
