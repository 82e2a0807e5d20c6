import type { PortRange } from "@ringwall/policy";
import { memoize, RuleDirection } from "@ringwall/wire";
import type { PrefixPart } from "./address-classes.ts";
import type { ComparedFleet, RuleGroup } from "./compared-fleet.ts";
import { type ConditionalPart, partKey, splitByCondition } from "./conditions.ts";
import type { Grant } from "./grants.ts";
import { subtractGrants } from "./sweep-ports.ts";

/** Connections from workloads to addresses that belong to no workload. */
export interface OutboundChange {
  /** Ids of the source workloads. */
  readonly callers: readonly string[];
  /** The destinations. Addresses of workloads inside these prefixes are not meant. */
  readonly destinations: readonly PrefixPart[];
  readonly ports: readonly PortRange[];
  /** Present if only the addresses of these names are meant, as far as they are in `destinations`. */
  readonly domains?: readonly string[];
  /** Names whose addresses are allowed both before and after the change. */
  readonly exceptDomains?: readonly string[];
  /** Present if this lasts only until a deadline. */
  readonly until?: string;
}

/** The connections out of the fleet that a change opens and closes, most sources first. */
export interface OutboundChanges {
  readonly opens: readonly OutboundChange[];
  readonly closes: readonly OutboundChange[];
}

type Difference = Record<keyof OutboundChanges, readonly ConditionalPart[]>;
type Found = Map<string, OutboundChange & { readonly callers: string[] }>;

/** Compares what each group of workloads can send to addresses outside the fleet. */
export function outboundChanges(
  fleet: ComparedFleet,
  groups: readonly RuleGroup[],
): OutboundChanges {
  const { classes } = fleet;
  const [opens, closes]: [Found, Found] = [new Map(), new Map()];
  const record = (into: Found, ids: readonly string[], changed: readonly ConditionalPart[]) => {
    for (const part of changed) {
      const { peers, ports, only, except } = part;
      const key = partKey(part);
      const change = into.get(key) ?? {
        callers: [],
        destinations: classes.callers(peers).prefixes,
        ports,
        ...(only && { domains: only }),
        ...(except && { exceptDomains: except }),
      };
      into.set(key, change);
      for (const id of ids) change.callers.push(id);
    }
  };
  const unassigned = classes.unassignedIn(classes.all);
  const outside = (grants: readonly Grant[]) =>
    grants.map((grant) => ({ ...grant, peers: grant.peers & unassigned }));
  // Many groups and names share their grants.
  const subtract = memoize((some: readonly Grant[]) =>
    memoize((others: readonly Grant[]) => subtractGrants(outside(some), outside(others))),
  );
  const direction = RuleDirection.OUTBOUND;
  const known = memoize((_older: readonly Grant[]) => new Map<readonly Grant[], Difference>());
  const compare = (group: RuleGroup, from: "older" | "newer", to: "older" | "newer") =>
    splitByCondition(direction, fleet.patterns(group, direction), (name) => {
      const allowed = fleet.allowed(group, direction, name);
      return subtract(allowed[from])(allowed[to]);
    });
  for (const group of groups.filter(fleet.touchedGroups(direction))) {
    const { older, newer } = fleet.allowed(group, direction);
    const difference = known(older).get(newer) ?? {
      opens: compare(group, "newer", "older"),
      closes: compare(group, "older", "newer"),
    };
    known(older).set(newer, difference);
    record(opens, group.ids, difference.opens);
    record(closes, group.ids, difference.closes);
  }
  const sorted = (found: Found) =>
    [...found.values()].sort((a, b) => b.callers.length - a.callers.length);
  return { opens: sorted(opens), closes: sorted(closes) };
}
