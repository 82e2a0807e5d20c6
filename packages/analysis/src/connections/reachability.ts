import type {
  Configuration,
  ModeName,
  PortRange,
  RuleSpec,
  RulesetSpec,
  WorkloadSpec,
} from "@ringwall/policy";
import { append } from "@ringwall/policy";
import { routesOf } from "./address-classes.ts";
import { type BitSet, EMPTY, membersOf, memberTest } from "./bit-set.ts";
import { ComparedFleet } from "./compared-fleet.ts";
import { type Grant, RuleGrants } from "./rule-grants.ts";
import { sweepPorts } from "./sweep-ports.ts";

/** A set of sources and the ports on which they may reach a workload. */
export interface AllowedTraffic {
  readonly callers: BitSet;
  readonly ports: readonly PortRange[];
}

/** The inbound access that rules grant to a class of equivalent workloads. */
export interface InboundAccess {
  /** Sources that are allowed on at least one port. */
  readonly anybody: BitSet;
  /** The allowed connections, in disjoint parts. */
  readonly passing: readonly AllowedTraffic[];
}

/** A rule that allows some source to reach some of the queried workloads. */
export interface AllowingRule {
  readonly ruleset: RulesetSpec;
  readonly rule: RuleSpec;
  /** Position of the rule in its ruleset. */
  readonly position: number;
  readonly passing: AllowedTraffic;
  /** Indexes of the queried workloads in the rule's scope. */
  readonly called: readonly number[];
}

const CLOSED: InboundAccess = { anybody: EMPTY, passing: [] };

/**
 * All-pairs reachability under the rules of one configuration, regardless of modes. This is cheap
 * because rules treat most workloads alike, so a fleet has few distinct entrances and source sets.
 * Throws FleetTooLargeError.
 */
export class Reachability {
  readonly #configuration: Configuration;
  readonly #fleet: ComparedFleet;
  readonly #accessCache = new Map<readonly Grant[], InboundAccess>();
  /** For each address class, the indexes of the workloads with an address in it. */
  readonly #holders = new Map<number, number[]>();
  /** The address classes of each workload, by its position. */
  readonly #classesOf: (readonly number[])[] = [];
  /** Mode of each workload, by its position. */
  readonly modes: readonly ModeName[];

  constructor(configuration: Configuration, workloads: readonly WorkloadSpec[]) {
    this.#configuration = configuration;
    this.#fleet = new ComparedFleet(undefined, configuration, workloads);
    this.modes = this.#fleet.modes;
    const { classes } = this.#fleet;
    for (const [at, workload] of workloads.entries()) {
      const members = routesOf(workload).flatMap((route) => classes.ofAddress(route));
      this.#classesOf.push(members);
      for (const member of new Set(members)) append(this.#holders, member, at);
    }
  }

  /** Returns a workload's inbound access, by index. Equal entrances share one object. */
  into(at: number): InboundAccess {
    const profile = this.#fleet.profileOf[at];
    if (profile === undefined) return CLOSED;
    const grants = this.#fleet.after.into(profile);
    const known = this.#accessCache.get(grants);
    if (known !== undefined) return known;
    const entrance = {
      anybody: grants.reduce((set, { callers }) => set | callers, EMPTY),
      passing: Array.from(
        sweepPorts([], grants, (_none, callers) => callers),
        ([callers, ports]) => ({ callers, ports }),
      ),
    };
    this.#accessCache.set(grants, entrance);
    return entrance;
  }

  /** Returns the rules that allow any source to reach any of these workloads, in document order. */
  rulesInto(called: readonly number[]): AllowingRule[] {
    const { after, profileOf } = this.#fleet;
    const grants = new RuleGrants(this.#configuration, after.peers);
    return this.#configuration.rulesets.flatMap((ruleset) => {
      const scope = new Set(after.peers.profiles(ruleset.scope));
      const inside = called.filter((at) => scope.has(profileOf[at] ?? -1));
      if (inside.length === 0) return [];
      return (ruleset.rules ?? []).flatMap((rule, position) => {
        const granted = grants.of({ ...ruleset, rules: [rule] });
        const callers = granted.reduce((set, each) => set | each.callers, EMPTY);
        if (callers === EMPTY) return [];
        const ports = granted.map(({ protocol, start, end }) => ({ protocol, start, end }));
        return [{ ruleset, rule, position, passing: { callers, ports }, called: inside }];
      });
    });
  }

  /** Positions of the workloads that have an address in a set, each once. */
  workloadsIn(callers: BitSet): number[] {
    return [...new Set(membersOf(callers).flatMap((member) => this.#holders.get(member) ?? []))];
  }

  /** Returns those of the workloads, by position, that have an address outside the set. */
  partlyIn(callers: BitSet, positions: readonly number[]): number[] {
    const isInside = memberTest(callers);
    return positions.filter((at) => this.#classesOf[at]?.every(isInside) === false);
  }

  /**
   * Returns the non-workload addresses in `cidrs`, or the workload addresses if there are no
   * others. The prefixes must occur in the rules.
   */
  outside(cidrs: readonly string[]): BitSet {
    const { after, classes } = this.#fleet;
    const all = cidrs.reduce((set, cidr) => set | after.peers.inPrefix(cidr), EMPTY);
    const unheld = classes.unheldIn(all);
    return unheld === EMPTY ? all : unheld;
  }
}
