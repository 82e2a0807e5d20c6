import type { PortProtocolName, ProtocolPorts } from "@ringwall/wire";
import { PORT_L4 } from "./l4-protocol.ts";
import { formatPortRange, mergePortRanges } from "./port-cover.ts";

/**
 * The nft expression for the destination port before NAT. The rule must match the protocol first.
 */
export const DIALLED_PORT = "ct original proto-dst";

/**
 * Maximum port ranges per match. Each uses two of the 128 expressions that the kernel allows in a
 * rule.
 */
const RANGES_PER_MATCH = 32;

/**
 * Returns alternative matches for a rule's ports against the dialled (pre-NAT) port. Each matches
 * one span from its first port to its last and excludes the gaps. A set would not be portable: nft
 * 1.0 can't list these ports in a set, and some kernels reject ranges in a concatenation.
 */
export function dialledMatches(
  protocol: PortProtocolName,
  ports: ProtocolPorts["ports"],
  ruleId: string,
): readonly string[] {
  const ofProtocol = `meta l4proto ${PORT_L4[protocol]}`;
  const ranges = mergePortRanges(ports, ruleId);
  const [only] = ranges;
  if (only === undefined || (only.start === 0 && only.end === 65_535)) return [ofProtocol];
  const matches: string[] = [];
  for (let at = 0; at < ranges.length; at += RANGES_PER_MATCH) {
    const [first = only, ...more] = ranges.slice(at, at + RANGES_PER_MATCH);
    let { end } = first;
    let gaps = "";
    for (const next of more) {
      gaps += ` ${DIALLED_PORT} != ${formatPortRange(end + 1, next.start - 1)}`;
      end = next.end;
    }
    matches.push(`${ofProtocol} ${DIALLED_PORT} ${formatPortRange(first.start, end)}${gaps}`);
  }
  return matches;
}
