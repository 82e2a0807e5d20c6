import type { PortRange } from "@ringwall/policy";
import { NAMED_PROTOCOLS, Protocol } from "@ringwall/wire";
import { type BitSet, EMPTY } from "./bit-set.ts";
import { allowedPeers, type Grant } from "./grants.ts";

/** Maps each set of peers to its port ranges. */
export type PortsByPeers = ReadonlyMap<BitSet, readonly PortRange[]>;

/**
 * Sweeps the port space, splitting it at every boundary in the lists of grants. For each interval,
 * `combine` receives the peers that each list allows. Intervals with the same result are grouped.
 */
export function sweepPorts(
  lists: readonly (readonly Grant[])[],
  combine: (allowed: readonly BitSet[]) => BitSet,
): PortsByPeers {
  const found = new Map<BitSet, PortRange[]>();
  const byProtocol = [...Map.groupBy(lists.flat(), ({ protocol }) => protocol)];
  for (const [protocol, grants] of byProtocol.sort(([a], [b]) => rankOf(a) - rankOf(b))) {
    const except = grants[0]?.except;
    const cuts = new Set(grants.flatMap(({ start, end }) => [start, end + 1]));
    const sorted = [...cuts].sort((a, b) => a - b);
    for (const [at, start] of sorted.entries()) {
      const end = (sorted[at + 1] ?? start) - 1;
      if (end < start) continue;
      const peers = combine(lists.map((list) => allowedPeers(list, protocol, start)));
      if (peers === EMPTY) continue;
      const ranges = found.get(peers) ?? [];
      const last = ranges.at(-1);
      if (last?.protocol === protocol && last.end + 1 === start) {
        ranges[ranges.length - 1] = { ...last, end };
      } else ranges.push({ protocol, start, end, ...(except && { except }) });
      found.set(peers, ranges);
    }
  }
  return found;
}

/** Returns the peers and ports that `some` allows and `others` does not. */
export function subtractGrants(some: readonly Grant[], others: readonly Grant[]): PortsByPeers {
  if (some === others) return new Map();
  return sweepPorts([some, others], ([one = EMPTY, other = EMPTY]) => one & ~other);
}

/** Returns a key that identifies one entry of `PortsByPeers`. */
export function portsKey([peers, ranges]: readonly [BitSet, readonly PortRange[]]): string {
  const texts = ranges.map(({ protocol, start, end }) => `${protocol}-${start}-${end}`);
  return `${peers.toString(16)} ${texts.join()}`;
}

/** Sorts named protocols first, then numbered ones, then the remainder. */
function rankOf(protocol: Protocol): number {
  if (protocol === Protocol.ANY) return Number.MAX_SAFE_INTEGER;
  const index = NAMED_PROTOCOLS.indexOf(protocol);
  return index < 0 ? protocol : index;
}
