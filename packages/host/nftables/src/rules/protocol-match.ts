import { isIpv6 } from "@ringwall/addresses";
import {
  icmpTypesOfPorts,
  ipProtocolNumber,
  Protocol,
  type ProtocolPorts,
  portProtocolName,
} from "@ringwall/wire";
import { type Family, formatTerms, type IcmpName, type Term } from "../table/rule.ts";
import { inexpressible } from "./inexpressible.ts";
import { portMatch } from "./port-cover.ts";
import { dialledMatches } from "./published.ts";

export type { Family };

export const FAMILIES: readonly Family[] = ["ip", "ip6"];

/**
 * Returns the match for a protocol and its ports or ICMP types. It is empty for `any`, and
 * undefined if no packet of the family can match. Throws AgentError `policy-not-expressible`.
 */
export function protocolTerms(
  { protocol, ports }: ProtocolPorts,
  family: Family,
  ruleId: string,
): readonly Term[] | undefined {
  if (protocol === Protocol.ANY) return [];
  const withPorts = portProtocolName(protocol);
  if (withPorts !== undefined) return [portMatch(withPorts, ports, ruleId)];
  if (protocol === Protocol.ICMP && ports.length > 0) {
    const { icmpTypes, icmpv6Types } = icmpTypesOfPorts(ports);
    const [name, types]: [IcmpName, readonly number[]] =
      family === "ip" ? ["icmp", icmpTypes] : ["icmpv6", icmpv6Types];
    if (types.length === 0) return undefined;
    return [{ kind: "icmp", name, types }];
  }
  const number = ipProtocolNumber(protocol, family === "ip" ? 4 : 6);
  if (number !== undefined) return [{ kind: "protocol", number }];
  throw inexpressible(`protocol ${protocol} of rule "${ruleId}" is not known`);
}

/** Returns `protocolTerms` in nft's syntax. */
export function protocolMatch(...args: Parameters<typeof protocolTerms>): string | undefined {
  const terms = protocolTerms(...args);
  return terms === undefined ? undefined : formatTerms(terms);
}

/** Like `protocolMatch`, but returns alternatives that match the port before NAT. */
export function dialledProtocolMatches(
  traffic: ProtocolPorts,
  family: Family,
  ruleId: string,
): readonly string[] {
  const withPorts = portProtocolName(traffic.protocol);
  if (withPorts !== undefined) return dialledMatches(withPorts, traffic.ports, ruleId);
  const match = protocolMatch(traffic, family, ruleId);
  return match === undefined ? [] : [match];
}

/** Joins the parts of an nft rule, skipping empty ones. */
export function joinRule(...parts: readonly string[]): string {
  return parts.filter((part) => part !== "").join(" ");
}

/** Returns the family of an address or a prefix. */
export function familyOf(address: string): Family {
  return isIpv6(address) ? "ip6" : "ip";
}
