/** The protocols that a rule can name: their names, IP protocol numbers and wire values. */
import { Protocol } from "./gen/ringwall/v1/policy_pb.ts";

/** The wire value of a protocol without an enum name is this plus its IP protocol number. */
const NUMBERED_BASE = 1000;
const IP_NUMBER_MAX = 255;
const ICMPV6 = 58;

/** Protocols that have ports. nftables and conntrack use the same names. */
export type PortProtocolName = "tcp" | "udp" | "sctp";

/** The name of a protocol that routes and ordinary sockets carry. */
export type SocketProtocolName = Exclude<PortProtocolName, "sctp">;

interface NamedProtocol {
  readonly name: string;
  readonly protocol: Protocol;
  /** See https://www.iana.org/assignments/protocol-numbers. Undefined for `any`. */
  readonly ipNumber: number | undefined;
}

// The cast is safe: the enum is open.
const numbered = (ipNumber: number): Protocol => (NUMBERED_BASE + ipNumber) as Protocol;

const TABLE: readonly NamedProtocol[] = [
  { name: "tcp", protocol: Protocol.TCP, ipNumber: 6 },
  { name: "udp", protocol: Protocol.UDP, ipNumber: 17 },
  { name: "icmp", protocol: Protocol.ICMP, ipNumber: 1 },
  { name: "sctp", protocol: Protocol.SCTP, ipNumber: 132 },
  { name: "gre", protocol: numbered(47), ipNumber: 47 },
  { name: "esp", protocol: numbered(50), ipNumber: 50 },
  { name: "ah", protocol: numbered(51), ipNumber: 51 },
  { name: "vrrp", protocol: numbered(112), ipNumber: 112 },
  { name: "any", protocol: Protocol.ANY, ipNumber: undefined },
];

const BY_NAME = new Map(TABLE.map((row) => [row.name, row]));
const BY_VALUE = new Map(TABLE.map((row) => [row.protocol, row]));
const BY_IP_NUMBER = new Map(TABLE.map((row) => [row.ipNumber, row]));

/** Every protocol that has a name, in display order. `Protocol.ANY` is last. */
export const NAMED_PROTOCOLS: readonly Protocol[] = TABLE.map((row) => row.protocol);

/** Returns the protocol of an IP protocol number from 0 to 255. Both 1 and 58 are ICMP. */
export function protocolOfIpNumber(ipNumber: number): Protocol {
  if (ipNumber === ICMPV6) return Protocol.ICMP;
  return BY_IP_NUMBER.get(ipNumber)?.protocol ?? numbered(ipNumber);
}

/** Returns the IP protocol number in an IP version. Undefined for `any` and for unknown values. */
export function ipProtocolNumber(protocol: Protocol, ipVersion: 4 | 6): number | undefined {
  if (protocol === Protocol.ICMP && ipVersion === 6) return ICMPV6;
  const row = BY_VALUE.get(protocol);
  if (row !== undefined) return row.ipNumber;
  const ipNumber = protocol - NUMBERED_BASE;
  const isInRange = Number.isInteger(ipNumber) && ipNumber >= 0 && ipNumber <= IP_NUMBER_MAX;
  return isInRange && protocolOfIpNumber(ipNumber) === protocol ? ipNumber : undefined;
}

/** True for a wire value that a rule can have. TCP has only one: 1006 is not valid. */
export function isKnownProtocol(protocol: Protocol): boolean {
  return protocol === Protocol.ANY || ipProtocolNumber(protocol, 4) !== undefined;
}

/** Returns the name of a protocol that has ports, or undefined for any other. */
export function portProtocolName(protocol: Protocol): PortProtocolName | undefined {
  if (protocol === Protocol.TCP) return "tcp";
  if (protocol === Protocol.UDP) return "udp";
  return protocol === Protocol.SCTP ? "sctp" : undefined;
}

/** True for TCP, UDP and SCTP. */
export function protocolHasPorts(protocol: Protocol): boolean {
  return portProtocolName(protocol) !== undefined;
}

/**
 * Returns a protocol's name as used in documents, output and rule ids: `tcp`, `gre`, `any` or
 * `ip-89`. An unknown wire value is returned as a decimal number.
 */
export function protocolName(protocol: Protocol): string {
  if (protocol === Protocol.UNSPECIFIED) return "unspecified";
  const name = BY_VALUE.get(protocol)?.name;
  if (name !== undefined) return name;
  return isKnownProtocol(protocol) ? `ip-${protocol - NUMBERED_BASE}` : String(protocol);
}

/**
 * Parses a protocol name, `89` or `ip-89`, trimmed and case-insensitive. Returns undefined for
 * anything else, and for the numbers of TCP, UDP, SCTP and ICMP, which must be written by name.
 */
export function parseProtocol(text: string): Protocol | undefined {
  const named = BY_NAME.get(text.trim().toLowerCase());
  if (named !== undefined) return named.protocol;
  const ipNumber = parseIpNumber(text);
  if (ipNumber === undefined || ipNumber > IP_NUMBER_MAX) return undefined;
  const protocol = protocolOfIpNumber(ipNumber);
  return protocol >= NUMBERED_BASE ? protocol : undefined;
}

/** Explains why `parseProtocol` refused a text, and what to write instead. */
export function protocolProblem(text: string): string {
  const ipNumber = parseIpNumber(text);
  if (ipNumber !== undefined && ipNumber <= IP_NUMBER_MAX) {
    return `write protocol ${ipNumber} as ${protocolName(protocolOfIpNumber(ipNumber))}`;
  }
  const names = [...BY_NAME.keys()].join(", ");
  return `unknown protocol "${text}"; use ${names} or a number from 0 to ${IP_NUMBER_MAX}`;
}

function parseIpNumber(text: string): number | undefined {
  const digits = /^(?:ip-)?(0|[1-9]\d*)$/i.exec(text.trim())?.[1];
  return digits === undefined ? undefined : Number(digits);
}
