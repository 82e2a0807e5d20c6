/** A rule as typed terms. `formatRule` writes it for nft, and netlink/expressions.ts for the kernel. */
import type { PortProtocolName } from "@ringwall/wire";

/** An address family, by its nft name. */
export type Family = "ip" | "ip6";

export type IcmpName = "icmp" | "icmpv6";

/** Ports from `start` to `end`, inclusive. */
export interface PortRange {
  readonly start: number;
  readonly end: number;
}

/** What a rule does with a packet that it matches. */
export type Verdict =
  | { readonly kind: "accept" | "return" | "continue" }
  | { readonly kind: "jump" | "goto"; readonly chain: string };

/** One match or statement. */
export type Term =
  | {
      readonly kind: "address";
      readonly family: Family;
      readonly field: "saddr" | "daddr";
      readonly set: string;
      readonly isNegated?: true;
    }
  | { readonly kind: "protocol"; readonly number: number }
  /** A protocol and its destination ports. Several ranges make an anonymous set. */
  | {
      readonly kind: "ports";
      readonly protocol: PortProtocolName;
      readonly ranges: readonly PortRange[];
    }
  /** Compares a field such as `th dport`. A `protocol` must come first. */
  | {
      readonly kind: "port";
      readonly field: string;
      readonly range: PortRange;
      readonly isNegated?: true;
    }
  | { readonly kind: "icmp"; readonly name: IcmpName; readonly types: readonly number[] }
  | { readonly kind: "connection"; readonly is: keyof typeof CONNECTION_MATCHES }
  | { readonly kind: "label" | "set label"; readonly bit: number }
  /** The wall clock is before this Unix time. */
  | { readonly kind: "before"; readonly unixS: number }
  /** A set of marks has this key, whatever the packet is. */
  | { readonly kind: "member"; readonly set: string; readonly key: number }
  | { readonly kind: "counter" }
  | Verdict
  /** Anything else, in nft's syntax. Only nft can load a rule that has it. */
  | { readonly kind: "text"; readonly text: string };

export interface Rule {
  readonly terms: readonly Term[];
  readonly comment: string;
}

const CONNECTION_MATCHES = {
  unconfirmed: "ct status & confirmed == 0",
  established: "ct state established,related",
  original: "ct direction original",
  reply: "ct direction reply",
} as const;

/** Returns a rule in nft's syntax. */
export function formatRule({ terms, comment }: Rule): string {
  return `${formatTerms(terms)} comment "${comment}"`;
}

/** Returns a part of a rule in nft's syntax. */
export function formatTerms(terms: readonly Term[]): string {
  return Array.from(terms, formatTerm).join(" ");
}

/** Formats a port range in nft syntax. */
export function formatPortRange(start: number, end: number): string {
  return start === end ? `${start}` : `${start}-${end}`;
}

function formatTerm(term: Term): string {
  const ports = ({ start, end }: PortRange) => formatPortRange(start, end);
  switch (term.kind) {
    case "address":
      return `${term.family} ${term.field} ${term.isNegated ? "!= " : ""}@${term.set}`;
    case "protocol":
      return `meta l4proto ${term.number}`;
    case "ports":
      return `${term.protocol} dport ${formatList(term.ranges.map(ports))}`;
    case "port":
      return `${term.field} ${term.isNegated ? "!= " : ""}${ports(term.range)}`;
    case "icmp":
      return `${term.name} type ${formatList(term.types)}`;
    case "connection":
      return CONNECTION_MATCHES[term.is];
    case "label":
      return `ct label ${term.bit}`;
    case "set label":
      return `ct label set ${term.bit}`;
    case "before":
      return `meta time < ${term.unixS}`;
    case "member":
      // nft cannot look up a constant, so the mask turns the packet's mark into one.
      return `meta mark & 0 | ${term.key} @${term.set}`;
    case "counter":
    case "accept":
    case "return":
    case "continue":
      return term.kind;
    case "jump":
    case "goto":
      return `${term.kind} ${term.chain}`;
    case "text":
      return term.text;
  }
}

function formatList(values: readonly (string | number)[]): string {
  return values.length === 1 ? `${values[0]}` : `{ ${values.join(", ")} }`;
}
