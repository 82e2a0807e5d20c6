import type { EntrySpec } from "@ringwall/policy";
import type { Protocol } from "@ringwall/wire";

/** IANA numbers of the protocols that have a name. `icmp` also stands for ICMPv6. */
const NUMBERS: Readonly<Record<string, number>> = {
  icmp: 1,
  tcp: 6,
  udp: 17,
  gre: 47,
  esp: 50,
  ah: 51,
  vrrp: 112,
  sctp: 132,
};

/** Values of the `Protocol` enum. Any other protocol is 1000 plus its number. */
const ENUM_VALUES: Readonly<Record<string, number>> = { tcp: 1, udp: 2, icmp: 3, sctp: 4, any: 5 };

/** The ICMP and ICMPv6 numbers of the type names that tests use. */
const TYPES: Readonly<Record<string, readonly [number | undefined, number | undefined]>> = {
  "echo-request": [8, 128],
  "echo-reply": [0, 129],
  "destination-unreachable": [3, 1],
  "packet-too-big": [undefined, 2],
  "time-exceeded": [11, 3],
  "timestamp-request": [13, undefined],
};

/** An inclusive range of ports. */
export interface Ports {
  readonly start: number;
  readonly end: number;
}

/** Returns the name of an IP protocol number, as it ends a rule id. */
export function nameOfNumber(number: number): string {
  if (number === 58) return "icmp";
  return Object.keys(NUMBERS).find((name) => NUMBERS[name] === number) ?? `ip-${number}`;
}

/** Returns the name of an entry's protocol, as it ends a rule id. */
export function nameOf({ protocol }: EntrySpec): string {
  const text = protocol.toLowerCase().replace(/^ip-/, "");
  return /^\d+$/.test(text) ? nameOfNumber(Number(text)) : text;
}

/** Returns the value of the `Protocol` enum for a protocol name. */
export function enumValueOf(name: string): Protocol {
  const value = ENUM_VALUES[name] ?? 1000 + (NUMBERS[name] ?? Number(name.slice("ip-".length)));
  // The cast is safe: the enum is open, and its type lists only the named values.
  return value as Protocol;
}

/** Returns an entry's port ranges, or undefined if it does not restrict ports. */
export function portsOf(entry: EntrySpec): Ports[] | undefined {
  const { ports = [] } = entry;
  if (ports.length === 0 || !["tcp", "udp", "sctp"].includes(nameOf(entry))) return undefined;
  return ports.map((text) => {
    const [start = 0, end = start] = text.split("-").map(Number);
    return { start, end };
  });
}

/** Returns an entry's ICMP types in one family, or undefined if it does not restrict types. */
export function typesOf(entry: EntrySpec, family: 4 | 6): number[] | undefined {
  const { types = [] } = entry;
  if (types.length === 0 || nameOf(entry) !== "icmp") return undefined;
  return types.flatMap((text) => {
    if (/^\d+$/.test(text)) return Number(text);
    if (/^v[46]-/.test(text)) return text[1] === String(family) ? Number(text.slice(3)) : [];
    const numbers = TYPES[text];
    if (numbers === undefined) throw new Error(`the oracle does not know the ICMP type ${text}`);
    return numbers[family === 4 ? 0 : 1] ?? [];
  });
}
