import type { PortRange } from "@ringwall/policy";
import { Protocol } from "@ringwall/wire";
import { type BitSet, EMPTY } from "./bit-set.ts";
import type { Grant } from "./rule-grants.ts";

/** Maps each set of sources to its port ranges. */
export type PortsByCallers = ReadonlyMap<BitSet, readonly PortRange[]>;

/**
 * Sweeps the port space, splitting it at every boundary in two lists of grants. For each interval,
 * `combine` combines the sources allowed before and after. Intervals with the same resulting sources
 * are grouped.
 */
export function sweepPorts(
  before: readonly Grant[],
  after: readonly Grant[],
  combine: (before: BitSet, after: BitSet) => BitSet,
): PortsByCallers {
  const found = new Map<BitSet, PortRange[]>();
  for (const protocol of [Protocol.TCP, Protocol.UDP, Protocol.ICMP]) {
    const [older, newer] = [before, after].map((side) =>
      side.filter((grant) => grant.protocol === protocol),
    );
    const cuts = new Set(
      [older ?? [], newer ?? []].flat().flatMap(({ start, end }) => [start, end + 1]),
    );
    const sorted = [...cuts].sort((a, b) => a - b);
    for (const [at, start] of sorted.entries()) {
      const end = (sorted[at + 1] ?? start) - 1;
      const callers = combine(
        allowedSources(older ?? [], start),
        allowedSources(newer ?? [], start),
      );
      if (end < start || callers === EMPTY) continue;
      const ranges = found.get(callers) ?? [];
      const last = ranges.at(-1);
      if (last?.protocol === protocol && last.end + 1 === start) {
        ranges[ranges.length - 1] = { ...last, end };
      } else ranges.push({ protocol, start, end });
      found.set(callers, ranges);
    }
  }
  return found;
}

/** Returns the sources that `grants` allow on a port. The grants must share one protocol. */
export function allowedSources(grants: readonly Grant[], port: number): BitSet {
  let callers = EMPTY;
  for (const grant of grants) {
    if (grant.start <= port && port <= grant.end) callers |= grant.callers;
  }
  return callers;
}
