/** ICMP and ICMPv6 message types: their names, and their mapping to port numbers. */

/** A set of ICMP types for each IP version. In a rule, two empty lists mean every type. */
export interface IcmpTypes {
  readonly icmpTypes: readonly number[];
  readonly icmpv6Types: readonly number[];
}

/** An inclusive range of ports. */
interface Span {
  readonly start: number;
  readonly end: number;
}

const TYPES_PER_VERSION = 256;

/**
 * Type numbers for IPv4 and IPv6, from https://www.iana.org/assignments/icmp-parameters and
 * https://www.iana.org/assignments/icmpv6-parameters.
 */
const TABLE = new Map<string, IcmpTypes>([
  ["echo-request", { icmpTypes: [8], icmpv6Types: [128] }],
  ["echo-reply", { icmpTypes: [0], icmpv6Types: [129] }],
  ["destination-unreachable", { icmpTypes: [3], icmpv6Types: [1] }],
  ["packet-too-big", { icmpTypes: [], icmpv6Types: [2] }],
  ["time-exceeded", { icmpTypes: [11], icmpv6Types: [3] }],
  ["parameter-problem", { icmpTypes: [12], icmpv6Types: [4] }],
  ["redirect", { icmpTypes: [5], icmpv6Types: [137] }],
  ["router-solicitation", { icmpTypes: [10], icmpv6Types: [133] }],
  ["router-advertisement", { icmpTypes: [9], icmpv6Types: [134] }],
  ["neighbor-solicitation", { icmpTypes: [], icmpv6Types: [135] }],
  ["neighbor-advertisement", { icmpTypes: [], icmpv6Types: [136] }],
  ["timestamp-request", { icmpTypes: [13], icmpv6Types: [] }],
  ["timestamp-reply", { icmpTypes: [14], icmpv6Types: [] }],
  ["mld-listener-query", { icmpTypes: [], icmpv6Types: [130] }],
  ["mld-listener-report", { icmpTypes: [], icmpv6Types: [131] }],
  ["mld-listener-done", { icmpTypes: [], icmpv6Types: [132] }],
  ["mld2-listener-report", { icmpTypes: [], icmpv6Types: [143] }],
]);

/** The type names that `parseIcmpType` accepts. */
export const ICMP_TYPE_NAMES: readonly string[] = [...TABLE.keys()];

/**
 * Parses one ICMP type, trimmed and case-insensitive. A name stands for that message in both IP
 * versions, a number from 0 to 255 for that number in both, and `v4-8` or `v6-128` for a number in
 * one version. Returns undefined for anything else.
 */
export function parseIcmpType(text: string): IcmpTypes | undefined {
  const name = text.trim().toLowerCase();
  const match = /^(?:v([46])-)?(0|[1-9]\d{0,2})$/.exec(name);
  if (match === null) return TABLE.get(name);
  const type = Number(match[2]);
  if (type >= TYPES_PER_VERSION) return undefined;
  return { icmpTypes: match[1] === "6" ? [] : [type], icmpv6Types: match[1] === "4" ? [] : [type] };
}

/** Formats a set of types in the notation of `parseIcmpType`, using names where they fit. */
export function formatIcmpTypes(types: IcmpTypes): string[] {
  const v4 = new Set(types.icmpTypes);
  const v6 = new Set(types.icmpv6Types);
  const texts: string[] = [];
  for (const [name, { icmpTypes, icmpv6Types }] of TABLE) {
    if (!icmpTypes.every((type) => v4.has(type))) continue;
    if (!icmpv6Types.every((type) => v6.has(type))) continue;
    texts.push(name);
    for (const type of icmpTypes) v4.delete(type);
    for (const type of icmpv6Types) v6.delete(type);
  }
  for (const type of v4) texts.push(v6.delete(type) ? `${type}` : `v4-${type}`);
  for (const type of v6) texts.push(`v6-${type}`);
  return texts;
}

/**
 * Returns the port number that stands for an ICMP type when rules are evaluated: the type for IPv4,
 * and 256 plus the type for IPv6. This lets evaluators treat types like ports. It is never stored.
 */
export function icmpPort(type: number, ipVersion: 4 | 6): number {
  return ipVersion === 4 ? type : TYPES_PER_VERSION + type;
}

/** Returns one range for each type; see `icmpPort`. */
export function icmpPorts({ icmpTypes, icmpv6Types }: IcmpTypes): Span[] {
  return [...icmpTypes, ...icmpv6Types.map((type) => icmpPort(type, 6))].map((port) => ({
    start: port,
    end: port,
  }));
}

/** Returns the types that port ranges cover, in ascending order; the inverse of `icmpPorts`. */
export function icmpTypesOfPorts(ports: readonly Span[]): IcmpTypes {
  const covered = (ipVersion: 4 | 6) =>
    Array.from({ length: TYPES_PER_VERSION }, (_, type) => type).filter((type) => {
      const port = icmpPort(type, ipVersion);
      return ports.some(({ start, end }) => start <= port && port <= end);
    });
  return { icmpTypes: covered(4), icmpv6Types: covered(6) };
}
