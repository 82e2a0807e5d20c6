/** Splits all traffic into classes that rules cannot tell apart, so one `decide` covers a class. */
import { icmpPort, NAMED_PROTOCOLS, Protocol, type ProtocolPorts } from "@ringwall/wire";

const PORT_MAX = 65_535;

/**
 * Returns every named protocol, then the other protocols that the rules use, and last
 * `Protocol.ANY`, which stands for all remaining protocols.
 */
export function distinctProtocols(rules: readonly ProtocolPorts[]): Protocol[] {
  const used = rules.map((rule) => rule.protocol).sort((a, b) => a - b);
  const protocols = new Set([...NAMED_PROTOCOLS, ...used]);
  protocols.delete(Protocol.ANY);
  return [...protocols, Protocol.ANY];
}

/**
 * Splits ports 0 to 65535 into ascending ranges within which the same rules apply. For ICMP, the
 * ports are types (see `icmpPort`), and the last range extends beyond the last type.
 */
export function distinctPortRanges(
  rules: readonly ProtocolPorts[],
  protocol: Protocol,
): { start: number; end: number }[] {
  const starts = new Set([0]);
  for (const rule of rules) {
    if (rule.protocol !== protocol) continue;
    for (const { start, end } of rule.ports) starts.add(start).add(end + 1);
  }
  const last = protocol === Protocol.ICMP ? icmpPort(255, 6) : PORT_MAX;
  const sorted = [...starts].filter((start) => start <= last).sort((a, b) => a - b);
  return sorted.map((start, index) => ({ start, end: (sorted[index + 1] ?? PORT_MAX + 1) - 1 }));
}
