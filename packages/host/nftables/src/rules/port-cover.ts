import type { PortProtocolName, ProtocolPorts } from "@ringwall/wire";
import { formatTerms, type PortRange, type Term } from "../table/rule.ts";
import { checkPort, inexpressible } from "./inexpressible.ts";
import { PORT_L4 } from "./l4-protocol.ts";

/**
 * Maximum port ranges per match. Each uses two of the 128 expressions that the kernel allows in a
 * rule.
 */
const RANGES_PER_MATCH = 32;

/**
 * Returns the match for a rule's ports, such as `tcp dport { 80, 443 }`. Overlapping and
 * adjacent ranges are merged, and a rule for all ports matches on the protocol alone. Throws
 * AgentError `policy-not-expressible` for a port above 65535 or an inverted range.
 */
export function portMatch(
  protocol: PortProtocolName,
  ports: ProtocolPorts["ports"],
  ruleId: string,
): Term {
  const ranges = mergePortRanges(ports, ruleId);
  const [only] = ranges;
  if (only === undefined || (only.start === 0 && only.end === 65_535)) {
    return { kind: "protocol", number: PORT_L4[protocol] };
  }
  return { kind: "ports", protocol, ranges };
}

/** True if `portMatch` would match these ports with an interval set. */
export function isListWithRange(ports: ProtocolPorts["ports"], ruleId: string): boolean {
  const ranges = mergePortRanges(ports, ruleId);
  return ranges.length > 1 && ranges.some(({ start, end }) => start < end);
}

/**
 * Like `portMatch`, but compares `field` without a set. Returns alternatives, each of which matches
 * one span from its first port to its last and excludes the gaps.
 */
export function comparedPortTerms(
  protocol: PortProtocolName,
  field: string,
  ports: ProtocolPorts["ports"],
  ruleId: string,
): readonly (readonly Term[])[] {
  const ofProtocol: Term = { kind: "protocol", number: PORT_L4[protocol] };
  const ranges = mergePortRanges(ports, ruleId);
  const [only] = ranges;
  if (only === undefined || (only.start === 0 && only.end === 65_535)) return [[ofProtocol]];
  const matches: Term[][] = [];
  for (let at = 0; at < ranges.length; at += RANGES_PER_MATCH) {
    const [first = only, ...more] = ranges.slice(at, at + RANGES_PER_MATCH);
    let { end } = first;
    const gaps: Term[] = [];
    for (const next of more) {
      const range = { start: end + 1, end: next.start - 1 };
      gaps.push({ kind: "port", field, range, isNegated: true });
      end = next.end;
    }
    matches.push([
      ofProtocol,
      { kind: "port", field, range: { start: first.start, end } },
      ...gaps,
    ]);
  }
  return matches;
}

/** Returns `comparedPortTerms` in nft's syntax. */
export function comparedPortMatches(
  ...args: Parameters<typeof comparedPortTerms>
): readonly string[] {
  return comparedPortTerms(...args).map(formatTerms);
}

/** Merges port ranges into disjoint, ascending ranges. */
export function mergePortRanges(
  ports: ProtocolPorts["ports"],
  ruleId: string,
): readonly PortRange[] {
  const merged: { start: number; end: number }[] = [];
  for (const { start, end } of [...ports].sort((a, b) => a.start - b.start)) {
    if (checkPort(start) > checkPort(end)) {
      throw inexpressible(`ports ${start}-${end} of rule "${ruleId}" are inverted`);
    }
    const last = merged.at(-1);
    if (last !== undefined && start <= last.end + 1) last.end = Math.max(last.end, end);
    else merged.push({ start, end });
  }
  return merged;
}
