import type { PortRange } from "@ringwall/policy";
import { RuleDirection } from "@ringwall/wire";
import type { PrefixPart } from "./address-classes.ts";
import type { ComparedFleet, RuleGroup } from "./compared-fleet.ts";
import type { Grant } from "./grants.ts";
import { type PortsByPeers, portsKey, subtractGrants } from "./sweep-ports.ts";

/** Connections from workloads to addresses that belong to no workload. */
export interface OutboundChange {
  /** Ids of the source workloads. */
  readonly callers: readonly string[];
  /** The destinations. Addresses of workloads inside these prefixes are not meant. */
  readonly destinations: readonly PrefixPart[];
  readonly ports: readonly PortRange[];
}

/** The connections out of the fleet that a change opens and closes, most sources first. */
export interface OutboundChanges {
  readonly opens: readonly OutboundChange[];
  readonly closes: readonly OutboundChange[];
}

type Found = Map<string, OutboundChange & { readonly callers: string[] }>;

/** Compares what each group of workloads can send to addresses outside the fleet. */
export function outboundChanges(
  fleet: ComparedFleet,
  groups: readonly RuleGroup[],
): OutboundChanges {
  const { classes } = fleet;
  const [opens, closes]: [Found, Found] = [new Map(), new Map()];
  const record = (into: Found, ids: readonly string[], changed: PortsByPeers) => {
    for (const [peers, ports] of changed) {
      const key = portsKey([peers, ports]);
      const change = into.get(key) ?? {
        callers: [],
        destinations: classes.callers(peers).prefixes,
        ports,
      };
      into.set(key, change);
      for (const id of ids) change.callers.push(id);
    }
  };
  const unheld = classes.unheldIn(classes.all);
  const outside = (grants: readonly Grant[]) =>
    grants.map((grant) => ({ ...grant, peers: grant.peers & unheld }));
  for (const group of groups.filter(fleet.touchedGroups(RuleDirection.OUTBOUND))) {
    const allowed = fleet.allowed(group, RuleDirection.OUTBOUND);
    const [older, newer] = [outside(allowed.older), outside(allowed.newer)];
    record(opens, group.ids, subtractGrants(newer, older));
    record(closes, group.ids, subtractGrants(older, newer));
  }
  const sorted = (found: Found) =>
    [...found.values()].sort((a, b) => b.callers.length - a.callers.length);
  return { opens: sorted(opens), closes: sorted(closes) };
}
