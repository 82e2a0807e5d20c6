import type { Configuration, PortRange, RulesetSpec, WorkloadSpec } from "@ringwall/policy";
import type { Callers } from "./address-classes.ts";
import type { BitSet } from "./bit-set.ts";
import { ComparedFleet, type DestinationGroup } from "./compared-fleet.ts";
import type { Grant } from "./rule-grants.ts";
import type { RuleSide } from "./rule-side.ts";
import { type PortsByCallers, sweepPorts } from "./sweep-ports.ts";

/** Connections from each of the callers to each of the ports. */
export interface ConnectionSet {
  readonly callers: Callers;
  readonly ports: readonly PortRange[];
}

/** Connections that a change opens or closes, identically for a group of destinations. */
export interface ConnectionChange {
  /** Ids of the destination workloads, in registry order. */
  readonly called: readonly string[];
  /** `these`: exactly `connections`. `all-but`: all others, when enforcement starts or ends. */
  readonly kind: "these" | "all-but";
  readonly connections: readonly ConnectionSet[];
  /** True if the callers include addresses that belong to no workload. */
  readonly outside: boolean;
  /** Number of affected pairs of a source workload address and a destination workload. */
  readonly pairs: number;
}

/**
 * The connections that a change opens and closes, each listed once. Changes that involve outside
 * addresses come first, then those with the most pairs.
 */
export interface ConnectionChanges {
  readonly opens: readonly ConnectionChange[];
  readonly closes: readonly ConnectionChange[];
}

interface PendingChange {
  readonly called: string[];
  readonly kind: ConnectionChange["kind"];
  readonly ports: PortsByCallers;
}

/**
 * Computes exactly which new connections a configuration change allows or denies, over the whole
 * address space. Workloads that the change takes out of enforced mode are fully open afterwards, as
 * are those in `weakened`, which the author takes out explicitly. Only rules and modes are
 * considered: an agent's always-accept ports are unknown here, and stay open on both sides.
 */
export function connectionChanges(
  before: Configuration,
  after: Configuration,
  workloads: readonly WorkloadSpec[],
  weakened: readonly string[] = [],
): ConnectionChanges {
  const estate = new ComparedFleet(before, after, workloads, { weakened });
  const difference = new ConnectionDiff(estate);
  for (const group of estate.destinationGroups(workloads)) difference.add(group);
  return difference.result();
}

class ConnectionDiff {
  readonly #fleet: ComparedFleet;
  /** Profiles in the scope of a ruleset whose effect changed. */
  readonly #touched: ReadonlySet<number>;
  readonly #opens = new Map<string, PendingChange>();
  readonly #closes = new Map<string, PendingChange>();

  constructor(estate: ComparedFleet) {
    const { before, after } = estate;
    this.#fleet = estate;
    this.#touched = new Set(
      [...changedRulesets(before, after), ...changedRulesets(after, before)].flatMap(({ scope }) =>
        after.peers.profiles(scope),
      ),
    );
  }

  /** Compares the inbound connections allowed before and after, for one destination group. */
  add({ ids, profile, was, is }: DestinationGroup): void {
    const { profiles, before, after } = this.#fleet;
    if (!(was || is)) return;
    if (was === is && !profiles[profile]?.isChanged && !this.#touched.has(profile)) return;
    const older = was ? before.into(profile) : [];
    const newer = is ? after.into(profile) : [];
    if (was && is) {
      const opened = sweepPorts(older, newer, (then, now) => now & ~then);
      const closed = sweepPorts(older, newer, (then, now) => then & ~now);
      for (const each of opened) recordChange(this.#opens, ids, "these", new Map([each]));
      for (const each of closed) recordChange(this.#closes, ids, "these", new Map([each]));
      return;
    }
    const passing = sweepPorts(older, newer, (then, now) => then | now);
    recordChange(is ? this.#closes : this.#opens, ids, "all-but", passing);
  }

  result(): ConnectionChanges {
    return { opens: this.#toChanges(this.#opens), closes: this.#toChanges(this.#closes) };
  }

  #toChanges(found: ReadonlyMap<string, PendingChange>): ConnectionChange[] {
    const { classes } = this.#fleet;
    return Array.from(found.values(), ({ called, kind, ports }): ConnectionChange => {
      const connections = Array.from(ports, ([callers, ranges]) => ({
        callers: classes.callers(callers),
        ports: ranges,
      }));
      const meant = kind === "all-but" ? classes.all : union(ports.keys());
      return {
        called,
        kind,
        connections,
        outside:
          kind === "all-but" || connections.some(({ callers }) => callers.prefixes.length > 0),
        pairs: classes.countHeld(meant) * called.length,
      };
    }).sort((a, b) => Number(b.outside) - Number(a.outside) || b.pairs - a.pairs);
  }
}

function union(sets: Iterable<BitSet>): BitSet {
  let all = 0n;
  for (const set of sets) all |= set;
  return all;
}

/** Returns the rulesets of `side` that `other` lacks or has with a different scope or grants. */
function changedRulesets(side: RuleSide, other: RuleSide): RulesetSpec[] {
  const others = new Map(other.rulesets.map((ruleset) => [ruleset.name, ruleset]));
  return side.rulesets.filter((ruleset) => {
    const namesake = others.get(ruleset.name);
    return (
      namesake === undefined ||
      JSON.stringify(namesake.scope) !== JSON.stringify(ruleset.scope) ||
      !isSame(side.grants.of(ruleset), other.grants.of(namesake))
    );
  });
}

function isSame(some: readonly Grant[], others: readonly Grant[]): boolean {
  return (
    some.length === others.length &&
    some.every((grant, at) => {
      const other = others[at];
      return (
        grant.callers === other?.callers &&
        grant.protocol === other.protocol &&
        grant.start === other.start &&
        grant.end === other.end
      );
    })
  );
}

/** Records a change, merging destinations for which the same connections open or close. */
function recordChange(
  into: Map<string, PendingChange>,
  called: readonly string[],
  kind: PendingChange["kind"],
  ports: PortsByCallers,
): void {
  const parts = Array.from(
    ports,
    ([callers, ranges]) =>
      `${callers.toString(16)} ${ranges.map((each) => Object.values(each).join("-"))}`,
  );
  const key = [kind, ...parts.sort()].join("\n");
  const known = into.get(key);
  if (known === undefined) into.set(key, { called: [...called], kind, ports });
  else for (const id of called) known.called.push(id);
}
