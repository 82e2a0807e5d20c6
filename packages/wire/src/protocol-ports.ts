/** The text form of a protocol with its ports, as used in flags and output. */
import { Protocol } from "./gen/ringwall/v1/policy_pb.ts";
import { formatIcmpTypes, icmpPorts, icmpTypesOfPorts, parseIcmpType } from "./icmp-types.ts";
import { parseProtocol, protocolHasPorts, protocolName, protocolProblem } from "./protocols.ts";

const PORT_MAX = 65_535;

/** A protocol, optionally restricted to ports. */
export interface ProtocolPorts {
  readonly protocol: Protocol;
  /** Inclusive ranges; empty means the whole protocol. For ICMP they are types: see `icmpPort`. */
  readonly ports: readonly { readonly start: number; readonly end: number }[];
}

/**
 * Parses `tcp/22`, `22/tcp`, `udp/6000-6010`, `icmp/echo-request`, or a whole protocol such as
 * `tcp`, `gre`, `89` or `any`. A range may have a colon, as in iptables. A bare number is an IP
 * protocol, never a port. Returns a message that explains the problem if the text is invalid.
 */
export function parseProtocolPorts(text: string): ProtocolPorts | string {
  const [first = "", second, ...more] = text.split("/").map((part) => part.trim());
  if (more.length > 0) return `"${text}" has more than one slash; write tcp/22 or 22/tcp`;
  const isPortFirst = second !== undefined && /^\d/.test(first) && !/^\d/.test(second);
  const [name, detail] = isPortFirst ? [second, first] : [first, second];
  const protocol = parseProtocol(name);
  if (protocol === undefined) return protocolProblem(name);
  if (detail === undefined) return { protocol, ports: [] };
  if (protocol === Protocol.ICMP) {
    const types = parseIcmpType(detail);
    if (types !== undefined) return { protocol, ports: icmpPorts(types) };
    return `ICMP type "${detail}" is not known; write a name such as echo-request, or 0 to 255`;
  }
  if (!protocolHasPorts(protocol)) return `protocol ${protocolName(protocol)} has no ports`;
  const match = /^(\d{1,5})(?:[-:](\d{1,5}))?$/.exec(detail);
  const start = Number(match?.[1]);
  const end = Number(match?.[2] ?? start);
  if (start <= end && end <= PORT_MAX) return { protocol, ports: [{ start, end }] };
  return `"${detail}" is not a port from 0 to ${PORT_MAX} or a range such as 6000-6010`;
}

/**
 * Returns one text for each port range or ICMP type, or just the protocol's name if there are none.
 * `parseProtocolPorts` reads each text. ICMP types always follow the protocol.
 */
export function formatProtocolPorts(
  { protocol, ports }: ProtocolPorts,
  style: "port-first" | "protocol-first" = "port-first",
): string[] {
  const name = protocolName(protocol);
  if (ports.length === 0) return [name];
  if (protocol === Protocol.ICMP) {
    const types = icmpTypesOfPorts(ports);
    const isEveryType = types.icmpTypes.length === 256 && types.icmpv6Types.length === 256;
    return isEveryType ? [name] : formatIcmpTypes(types).map((type) => `${name}/${type}`);
  }
  if (!protocolHasPorts(protocol)) return [name];
  return ports.map(({ start, end }) => {
    const range = start === end ? `${start}` : `${start}-${end}`;
    return style === "port-first" ? `${range}/${name}` : `${name}/${range}`;
  });
}
