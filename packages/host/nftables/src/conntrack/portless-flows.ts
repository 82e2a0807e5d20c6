import { Protocol, protocolHasPorts, protocolOfIpNumber } from "@ringwall/wire";
import { type ConntrackEntry, isAnswered } from "./entry.ts";

/**
 * True for traffic without ports, such as a GRE or ESP tunnel, that another machine has opened to a `local`
 * address. A flow without a reply does not count, because the rules evaluate each of its packets anyway.
 */
export function isInboundPortless(entry: ConntrackEntry, local: ReadonlySet<string>): boolean {
  const protocol = protocolOfIpNumber(entry.protocol);
  if (protocol === Protocol.ICMP || protocolHasPorts(protocol) || !isAnswered(entry)) return false;
  return local.has(entry.original.destination) && !local.has(entry.original.source);
}
