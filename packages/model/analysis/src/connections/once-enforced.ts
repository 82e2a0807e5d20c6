import { type Configuration, type WorkloadSpec, workloadRoles } from "@ringwall/policy";
import { ComparedFleet } from "./compared-fleet.ts";
import {
  type ConnectionChange,
  type ConnectionChanges,
  compareConnections,
} from "./connection-changes.ts";
import type { FleetExemptions } from "./exemption-rules.ts";
import type { OutboundChange } from "./outbound-changes.ts";

/**
 * Returns what a change would open and close if the workloads that it leaves unenforced were
 * enforced before and after it. Omits the entries of `current`, which `connectionChanges` returned
 * for the same arguments. Returns undefined if nothing remains. Throws FleetTooLargeError.
 */
export function changesOnceEnforced(
  current: ConnectionChanges,
  before: Configuration,
  after: Configuration,
  workloads: readonly WorkloadSpec[],
  weakened: readonly string[] = [],
  exemptions?: FleetExemptions,
): ConnectionChanges | undefined {
  if (workloadRoles(before, workloads).every(({ mode }) => mode === "enforced")) return undefined;
  const fleet = new ComparedFleet(before, after, workloads, {
    weakened,
    exemptions,
    assumeEnforced: true,
  });
  const rest = subtractChanges(compareConnections(fleet, workloads), current);
  return hasChanges(rest) ? rest : undefined;
}

/** Removes the entries that `current` has too. */
export function subtractChanges(
  all: ConnectionChanges,
  current: ConnectionChanges,
): ConnectionChanges {
  const opens = subtractInbound(all.opens, current.opens);
  const closes = subtractInbound(all.closes, current.closes);
  const outbound = all.outbound && {
    opens: subtractOutbound(all.outbound.opens, current.outbound?.opens ?? []),
    closes: subtractOutbound(all.outbound.closes, current.outbound?.closes ?? []),
  };
  return { opens, closes, ...(outbound && { outbound }) };
}

/** True if any connection opens or closes. */
export function hasChanges({ opens, closes, outbound }: ConnectionChanges): boolean {
  return [opens, closes, outbound?.opens, outbound?.closes].some((list) => list?.length);
}

/** Removes the destinations for which `listed` has the same connections. */
function subtractInbound(
  changes: readonly ConnectionChange[],
  listed: readonly ConnectionChange[],
): ConnectionChange[] {
  const keyOf = ({ kind, partly, connections }: ConnectionChange) => {
    // The order of the addresses depends on how the fleet was grouped.
    const sets = connections.map(({ callers, ...set }) =>
      JSON.stringify([set, callers.prefixes, callers.addresses.toSorted()]),
    );
    return JSON.stringify([kind, partly, sets.sort()]);
  };
  const known = Map.groupBy(listed, keyOf);
  return changes.flatMap((change) => {
    const ids = new Set(known.get(keyOf(change))?.flatMap(({ called }) => called));
    const called = change.called.filter((id) => !ids.has(id));
    const pairs = (change.pairs / change.called.length) * called.length;
    return called.length === 0 ? [] : [{ ...change, called, pairs }];
  });
}

/** Removes the sources for which `listed` has the same connections. */
function subtractOutbound(
  changes: readonly OutboundChange[],
  listed: readonly OutboundChange[],
): OutboundChange[] {
  const keyOf = ({ callers: _, until: __, ...connections }: OutboundChange) =>
    JSON.stringify(connections);
  const known = Map.groupBy(listed, keyOf);
  return changes.flatMap((change) => {
    const ids = new Set(known.get(keyOf(change))?.flatMap(({ callers }) => callers));
    const callers = change.callers.filter((id) => !ids.has(id));
    return callers.length === 0 ? [] : [{ ...change, callers }];
  });
}
