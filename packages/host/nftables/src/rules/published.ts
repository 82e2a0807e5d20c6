import type { PortProtocolName, ProtocolPorts } from "@ringwall/wire";
import { comparedPortMatches } from "./port-cover.ts";

/**
 * The nft expression for the destination port before NAT. The rule must match the protocol first.
 */
export const DIALLED_PORT = "ct original proto-dst";

/**
 * Returns alternative matches for a rule's ports against the dialled (pre-NAT) port. A set would
 * not be portable: nft 1.0 can't list these ports in a set, and some kernels reject ranges in a
 * concatenation.
 */
export function dialledMatches(
  protocol: PortProtocolName,
  ports: ProtocolPorts["ports"],
  ruleId: string,
): readonly string[] {
  return comparedPortMatches(protocol, DIALLED_PORT, ports, ruleId);
}
