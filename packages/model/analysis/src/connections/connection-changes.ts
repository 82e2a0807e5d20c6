import type { Configuration, PortRange, WorkloadSpec } from "@ringwall/policy";
import { memoize, RuleDirection } from "@ringwall/wire";
import type { Callers } from "./address-classes.ts";
import { type BitSet, EMPTY, memberTest } from "./bit-set.ts";
import { ComparedFleet, type Endpoint, type RuleGroup } from "./compared-fleet.ts";
import { type ConditionalPart, partKey, splitByCondition } from "./conditions.ts";
import type { FleetExemptions } from "./exemption-rules.ts";
import type { Grant } from "./grants.ts";
import { newlyDeniedGuests } from "./named-denials.ts";
import { narrowChange } from "./narrow-change.ts";
import { type OutboundChanges, outboundChanges } from "./outbound-changes.ts";
import { Senders } from "./senders.ts";
import { type PortsByPeers, subtractGrants, sweepPorts } from "./sweep-ports.ts";

/** Connections from each of the callers to each of the ports. */
export interface ConnectionSet {
  readonly callers: Callers;
  readonly ports: readonly PortRange[];
  /** Present if only connections that arrive on these interfaces are meant. */
  readonly interfaces?: readonly string[];
  /** Interfaces on which the connections are allowed both before and after the change. */
  readonly exceptInterfaces?: readonly string[];
}

/** Connections that a change opens or closes, identically for a group of destinations. */
export interface ConnectionChange {
  /** Ids of the destination workloads, in registry order. */
  readonly called: readonly string[];
  /**
   * `these`: exactly `connections`. `all-but`: all others that their source can send, when the
   * destination's enforcement starts or ends.
   */
  readonly kind: "these" | "all-but";
  /** Present if outbound rules limit the change to some of each destination's addresses. */
  readonly partly?: true;
  readonly connections: readonly ConnectionSet[];
  /** True if the callers include addresses that belong to no workload. */
  readonly outside: boolean;
  /** Number of affected pairs of a source workload address and a destination workload. */
  readonly pairs: number;
  /** Present if this lasts only until a deadline. */
  readonly until?: string;
}

/**
 * The connections that a change opens and closes, each listed once. Changes that involve outside
 * addresses come first, then those with the most pairs.
 */
export interface ConnectionChanges {
  readonly opens: readonly ConnectionChange[];
  readonly closes: readonly ConnectionChange[];
  /** Connections to addresses outside the fleet. Present only if there are outbound rules. */
  readonly outbound?: OutboundChanges;
}

/** `partly` is `these` for only some of the destination's addresses. */
type ChangeKind = ConnectionChange["kind"] | "partly";

interface PendingChange {
  readonly called: string[];
  readonly kind: ChangeKind;
  readonly parts: readonly ConditionalPart[];
}

type Side = "older" | "newer";

/**
 * Computes exactly which new connections a configuration change allows or denies, over the whole
 * address space. A connection is allowed if both its ends allow it. Workloads that the change takes
 * out of enforced mode filter nothing afterwards, nor do those in `weakened`, which the author takes
 * out explicitly. Without `exemptions`, only rules and modes are considered.
 */
export function connectionChanges(
  before: Configuration,
  after: Configuration,
  workloads: readonly WorkloadSpec[],
  weakened: readonly string[] = [],
  exemptions?: FleetExemptions,
): ConnectionChanges {
  const fleet = new ComparedFleet(before, after, workloads, { weakened, exemptions });
  return compareConnections(fleet, workloads);
}

/** Like `connectionChanges`, for a fleet that was built from `workloads`. */
export function compareConnections(
  fleet: ComparedFleet,
  workloads: readonly WorkloadSpec[],
): ConnectionChanges {
  const groups = fleet.ruleGroups();
  const isTouched = fleet.touchedGroups(RuleDirection.INBOUND);
  const difference = new ConnectionDiff(fleet);
  if (!fleet.hasOutbound) {
    for (const group of groups.filter(isTouched)) difference.addInbound(group);
    return difference.result();
  }
  const sendersOf = (side: "before" | "after", key: "was" | "is") => {
    const enforced = new Set(groups.flatMap((group) => (group[key] ? [group.profile] : [])));
    return new Senders(fleet[side], (profile) => enforced.has(profile));
  };
  const [then, now] = [sendersOf("before", "was"), sendersOf("after", "is")];
  const isReachChanged = memberTest(then.changedDestinations(now) | now.changedDestinations(then));
  for (const group of groups) {
    for (const [endpoints, positions] of Map.groupBy(group.positions, (at) =>
      fleet.endpointsOf(at),
    )) {
      if (!isTouched(group) && !endpoints.some(({ member }) => isReachChanged(member))) continue;
      const ids = positions.map((at) => workloads[at]?.id ?? "");
      difference.addBothEnds({ ...group, ids, positions }, endpoints, { older: then, newer: now });
    }
  }
  return { ...difference.result(), outbound: outboundChanges(fleet, groups) };
}

/**
 * Returns the workloads whose own filtering denies something new after a change, for each
 * direction. Their recorded flows show whether the change is safe. Throws FleetTooLargeError.
 */
export function closingWorkloads(
  before: Configuration,
  after: Configuration,
  workloads: readonly WorkloadSpec[],
  weakened: readonly string[] = [],
  exemptions?: FleetExemptions,
): { readonly inbound: string[]; readonly outbound: string[] } {
  // Weakening closes nothing, so it does not matter if a weakened workload is left out.
  const fleet = new ComparedFleet(...narrowChange(before, after, workloads), {
    weakened,
    exemptions,
  });
  const groups = fleet.ruleGroups();
  // Groups with the same rules share their grants.
  const known = memoize((_newer: readonly Grant[]) => new Map<readonly Grant[], boolean>());
  const closing = (direction: RuleDirection) =>
    groups.filter(fleet.touchedGroups(direction)).flatMap((group) => {
      if (!group.is) return [];
      const { older, newer } = fleet.allowed(group, direction);
      const isClosing =
        known(newer).get(older) ??
        [undefined, ...fleet.patterns(group, direction)].some((condition) => {
          const allowed = fleet.allowed(group, direction, condition);
          return subtractGrants(allowed.older, allowed.newer).size > 0;
        });
      known(newer).set(older, isClosing);
      return isClosing ? group.ids : [];
    });
  const sending = fleet.hasOutbound ? closing(RuleDirection.OUTBOUND) : [];
  return {
    inbound: closing(RuleDirection.INBOUND),
    outbound: [...new Set([...sending, ...newlyDeniedGuests(before, after, workloads)])],
  };
}

class ConnectionDiff {
  readonly #fleet: ComparedFleet;
  readonly #opens = new Map<string, PendingChange>();
  readonly #closes = new Map<string, PendingChange>();

  constructor(fleet: ComparedFleet) {
    this.#fleet = fleet;
  }

  /** Compares the connections to a group of destinations in a fleet without outbound rules. */
  addInbound(group: RuleGroup): void {
    const { ids, was, is } = group;
    const subtract = (side: Side, other?: Side) =>
      this.#byInterface(group, (allowed) =>
        subtractGrants(allowed[side], other ? allowed[other] : []),
      );
    if (was === is) {
      recordEach(this.#opens, ids, "these", subtract("newer", "older"));
      recordEach(this.#closes, ids, "these", subtract("older", "newer"));
    } else {
      const passing = subtract(is ? "newer" : "older");
      recordChange(is ? this.#closes : this.#opens, ids, "all-but", passing);
    }
  }

  /** Compares the connections to a group of destinations that have the same endpoints. */
  addBothEnds(
    group: RuleGroup,
    endpoints: readonly Endpoint[],
    senders: Readonly<Record<Side, Senders>>,
  ): void {
    const { ids, was, is } = group;
    const add = (into: Map<string, PendingChange>, sides: readonly Side[], isAll: boolean) => {
      const sweep = (pick: (sets: ReturnType<typeof compareEndpoints>) => BitSet) =>
        this.#byInterface(group, (inbound) => {
          const lists = sides.flatMap((side) =>
            endpoints.map(({ member }) => senders[side].restrict(inbound[side], member)),
          );
          return sweepPorts(lists, (allowed) => pick(compareEndpoints(endpoints, allowed)));
        });
      if (isAll)
        recordChange(
          into,
          ids,
          "all-but",
          sweep(({ excepted }) => excepted),
        );
      else
        recordEach(
          into,
          ids,
          "these",
          sweep(({ some, notAll }) => some & ~notAll),
        );
      if (endpoints.length === 1) return;
      const partly = sweep(({ some, notAll, excepted }) => some & (isAll ? excepted : notAll));
      recordEach(into, ids, "partly", partly);
    };
    add(this.#opens, ["newer", "older"], was && !is);
    add(this.#closes, ["older", "newer"], is && !was);
  }

  result(): ConnectionChanges {
    return { opens: this.#toChanges(this.#opens), closes: this.#toChanges(this.#closes) };
  }

  #byInterface(
    group: RuleGroup,
    compare: (allowed: Record<Side, readonly Grant[]>) => PortsByPeers,
  ): ConditionalPart[] {
    const direction = RuleDirection.INBOUND;
    return splitByCondition(direction, this.#fleet.patterns(group, direction), (name) =>
      compare(this.#fleet.allowed(group, direction, name)),
    );
  }

  #toChanges(found: ReadonlyMap<string, PendingChange>): ConnectionChange[] {
    const { classes } = this.#fleet;
    return Array.from(found.values(), ({ called, kind, parts }): ConnectionChange => {
      const connections = parts.map(({ peers, ports, only, except }) => ({
        callers: classes.callers(peers),
        ports,
        ...(only && { interfaces: only }),
        ...(except && { exceptInterfaces: except }),
      }));
      const meant = kind === "all-but" ? classes.all : union(parts.map(({ peers }) => peers));
      return {
        called,
        ...(kind === "partly" ? { kind: "these", partly: true } : { kind }),
        connections,
        outside:
          kind === "all-but" || connections.some(({ callers }) => callers.prefixes.length > 0),
        pairs: classes.countAssigned(meant) * called.length,
      };
    }).sort((a, b) => Number(b.outside) - Number(a.outside) || b.pairs - a.pairs);
  }
}

/**
 * Compares two sides on one port. `allowed` holds the sources of each endpoint on the first side,
 * then on the second. Returns the sources that only the first side allows at `some` endpoint, those
 * for which that does not hold at every endpoint (`notAll`), and those that the second side allows.
 */
function compareEndpoints(endpoints: readonly Endpoint[], allowed: readonly BitSet[]) {
  let [some, notAll, excepted] = [EMPTY, EMPTY, EMPTY];
  for (const [at, { callers }] of endpoints.entries()) {
    const [first = EMPTY, second = EMPTY] = [allowed[at], allowed[endpoints.length + at]];
    if (endpoints.length === 1) {
      return { some: first === second ? EMPTY : first & ~second, notAll, excepted: second };
    }
    const only = callers & first & ~second;
    some |= only;
    notAll |= callers ^ only;
    excepted |= callers & second;
  }
  return { some, notAll, excepted };
}

function union(sets: Iterable<BitSet>): BitSet {
  let all = EMPTY;
  for (const set of sets) all |= set;
  return all;
}

/** Records one change for each set of sources. */
function recordEach(
  into: Map<string, PendingChange>,
  called: readonly string[],
  kind: ChangeKind,
  parts: readonly ConditionalPart[],
): void {
  for (const each of parts) recordChange(into, called, kind, [each]);
}

/** Records a change, merging destinations for which the same connections open or close. */
function recordChange(
  into: Map<string, PendingChange>,
  called: readonly string[],
  kind: ChangeKind,
  parts: readonly ConditionalPart[],
): void {
  const key = [kind, ...parts.map(partKey).sort()].join("\n");
  const known = into.get(key);
  if (known === undefined) into.set(key, { called: [...called], kind, parts });
  else for (const id of called) known.called.push(id);
}
