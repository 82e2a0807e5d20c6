import type {
  Configuration,
  ModeName,
  PortRange,
  RuleSpec,
  RulesetSpec,
  WorkloadSpec,
} from "@ringwall/policy";
import { append } from "@ringwall/policy";
import { deadlineText } from "@ringwall/rendered/decide";
import { type Protocol, RuleAction, RuleDirection } from "@ringwall/wire";
import { afterDeadline, deadlinesOf, temporaryRules } from "../deadlines/later-rules.ts";
import { type FleetModel, RULES_ONLY } from "../fleet/fleet-model.ts";
import { routesOf } from "./address-classes.ts";
import { type BitSet, EMPTY, membersOf, memberTest } from "./bit-set.ts";
import { ComparedFleet, type Endpoint, prefixesOf } from "./compared-fleet.ts";
import { ANY_PATTERN, splitByCondition } from "./conditions.ts";
import { allowedPeers, allPeers, type Grant, intersectGrants } from "./grants.ts";
import { Senders } from "./senders.ts";
import { subtractGrants } from "./sweep-ports.ts";

/** Allowed ports. With `interfaces`, they are allowed only through those. */
export interface AllowedRange extends PortRange {
  readonly interfaces?: readonly string[];
}

/** A set of sources and the ports on which they may reach a workload. */
export interface AllowedTraffic {
  readonly callers: BitSet;
  readonly ports: readonly AllowedRange[];
}

/** The access that the rules of both ends grant to a class of equivalent destinations. */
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
  /** Indexes of the queried workloads to which the rule allows a connection. */
  readonly called: readonly number[];
}

/** The reachability from a deadline on. */
export interface LaterReach {
  readonly from: string;
  /** False if deadlines before this one were skipped. */
  readonly isExact: boolean;
  readonly reach: Reachability;
}

/** Each deadline costs an evaluation of the whole fleet. */
const LATER_MAX = 5;

/**
 * All-pairs reachability under the rules of one configuration, regardless of modes. This is cheap
 * because rules treat most workloads alike, so a fleet has few distinct entrances and source sets.
 * Throws FleetTooLargeError.
 */
export class Reachability {
  readonly #input: {
    configuration: Configuration;
    workloads: readonly WorkloadSpec[];
    model: FleetModel;
  };
  #later: readonly LaterReach[] | undefined;
  readonly #fleet: ComparedFleet;
  readonly #senders: Senders | undefined;
  /** Cache of `#grantsTo`, keyed by a destination's inbound grants and its endpoints. */
  readonly #reaching = new Map<readonly Grant[], Map<readonly Endpoint[], readonly Grant[]>>();
  readonly #accessCache = new Map<readonly Grant[], InboundAccess>();
  /** By the grants without an interface, and then by those through any. Either can be equal alone. */
  readonly #inboundCache = new Map<readonly Grant[], Map<readonly Grant[], InboundAccess>>();
  /** For each address class, the indexes of the workloads with an address in it. */
  readonly #holders = new Map<number, number[]>();
  /** The address classes of each workload, by its position. */
  readonly #classesOf: (readonly number[])[] = [];
  /** Mode of each workload, by its position. */
  readonly modes: readonly ModeName[];

  /** For each workload, the position of the workload that it counts as. */
  readonly owners: readonly number[];

  constructor(
    configuration: Configuration,
    workloads: readonly WorkloadSpec[],
    model: FleetModel = RULES_ONLY,
    prefixes: readonly string[] = [],
  ) {
    this.#input = { configuration, workloads, model };
    this.owners = model.networkOwners(workloads);
    this.#fleet = new ComparedFleet(undefined, configuration, workloads, { prefixes });
    this.modes = this.owners.flatMap((owner) => this.#fleet.modes[owner] ?? []);
    const { classes, hasOutbound, after } = this.#fleet;
    this.#senders = hasOutbound ? new Senders(after, () => true) : undefined;
    for (const [at, workload] of workloads.entries()) {
      const owner = workloads[this.owners[at] ?? at] ?? workload;
      const members = routesOf(owner).flatMap((route) => classes.ofAssigned(owner, route));
      this.#classesOf.push(members);
      for (const member of new Set(members)) append(this.#holders, member, at);
    }
  }

  /** Returns the reachability after each of the next deadlines, and after the last one. */
  later(): readonly LaterReach[] {
    const { configuration, workloads, model } = this.#input;
    const times = deadlinesOf(temporaryRules(configuration));
    this.#later ??= times.flatMap((unixS, at) => {
      if (at >= LATER_MAX && at < times.length - 1) return [];
      const later = afterDeadline(configuration, unixS);
      // An ended grant is gone, but its prefixes can still be asked about.
      const reach = new Reachability(later, workloads, model, prefixesOf(configuration));
      return { from: deadlineText(unixS), isExact: at <= LATER_MAX, reach };
    });
    return this.#later;
  }

  /**
   * Returns the sources that can reach at least one address of a workload, by its index. Equivalent
   * workloads share one object.
   */
  into(at: number): InboundAccess {
    const [grants, throughAny] = [this.#grantsTo(at), this.#grantsTo(at, ANY_PATTERN)];
    const cache = this.#inboundCache.get(grants) ?? new Map<readonly Grant[], InboundAccess>();
    this.#inboundCache.set(grants, cache);
    const known = cache.get(throughAny);
    if (known !== undefined) return known;
    const patterns = this.#fleet.after.patterns(this.#profileOf(at), RuleDirection.INBOUND);
    const passing = splitByCondition(RuleDirection.INBOUND, patterns, (name) =>
      subtractGrants(this.#grantsTo(at, name), []),
    ).map(({ peers, ports, only }) => ({
      callers: peers,
      ports: only ? ports.map((range) => ({ ...range, interfaces: only })) : ports,
    }));
    const access = { anybody: allPeers(throughAny), passing };
    cache.set(throughAny, access);
    return access;
  }

  /** Returns the destinations that a workload's outbound rules allow, in place of sources. */
  outOf(at: number, name?: string): InboundAccess {
    const { after } = this.#fleet;
    return this.#accessOf(after.grants(this.#profileOf(at), RuleDirection.OUTBOUND, name));
  }

  /** True if a workload's outbound rules allow a port at every address. */
  sendsAnywhere(at: number, protocol: Protocol, port: number): boolean {
    const { after, classes } = this.#fleet;
    const grants = after.grants(this.#profileOf(at), RuleDirection.OUTBOUND);
    return allowedPeers(grants, protocol, port) === classes.all;
  }

  /**
   * Returns the inbound allow rules that match a connection that reaches any of these workloads, in
   * document order.
   */
  rulesInto(called: readonly number[]): AllowingRule[] {
    const { after } = this.#fleet;
    return after.rulesets.flatMap((ruleset) => {
      const scope = new Set(after.peers.profiles(ruleset.scope));
      const inside = called.filter((at) => scope.has(this.#profileOf(at)));
      if (inside.length === 0) return [];
      const byGrants = Map.groupBy(inside, (at) => this.#grantsTo(at, ANY_PATTERN));
      const allows = after.rules
        .of(ruleset)
        .filter(
          (each) => each.direction === RuleDirection.INBOUND && each.action === RuleAction.ALLOW,
        );
      return [...Map.groupBy(allows, ({ origin }) => origin)].flatMap(([origin, compiled]) => {
        const matched = compiled.flatMap((rule) => after.matchesOf(rule));
        const reached = [...byGrants]
          .filter(
            ([, [at = -1]]) =>
              !(origin?.rule.interfaces && this.#fleet.profiles[this.#profileOf(at)]?.isGuest),
          )
          .map(([grants, members]) => ({ members, grants: intersectGrants(matched, grants) }))
          .filter(({ grants }) => grants.length > 0);
        if (origin === undefined || reached.length === 0) return [];
        const grants = reached.flatMap((each) => each.grants);
        const ports = [
          ...subtractGrants(
            grants.map((grant) => ({ ...grant, peers: 1n })),
            [],
          ).values(),
        ];
        const passing = { callers: allPeers(grants), ports: ports.flat() };
        const members = reached.flatMap((each) => each.members).sort((a, b) => a - b);
        return [
          { ruleset, rule: origin.rule, position: origin.position, passing, called: members },
        ];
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
    const unassigned = classes.unassignedIn(all);
    return unassigned === EMPTY ? all : unassigned;
  }

  /** True if `cidrs` contain an address that no workload has. They must occur in the rules. */
  hasOutside(cidrs: readonly string[]): boolean {
    return this.#fleet.classes.unassignedIn(this.outside(cidrs)) !== EMPTY;
  }

  /** Returns the domain patterns in the rules of some workloads, sorted. */
  domainsOf(positions: readonly number[]): string[] {
    const profiles = [...new Set(positions.map((at) => this.#profileOf(at)))];
    return [
      ...new Set(
        profiles.flatMap((each) => this.#fleet.after.patterns(each, RuleDirection.OUTBOUND)),
      ),
    ].sort();
  }

  /** The addresses that a name is assumed to have. */
  get typicalAddresses(): BitSet {
    return this.#fleet.typicalAddresses;
  }

  #profileOf(at: number): number {
    return this.#fleet.profileOf[this.owners[at] ?? at] ?? -1;
  }

  #grantsTo(at: number, condition?: string): readonly Grant[] {
    const inbound = this.#fleet.after.into(this.#profileOf(at), condition);
    const senders = this.#senders;
    if (senders === undefined) return inbound;
    const endpoints = this.#fleet.endpointsOf(this.owners[at] ?? at);
    const [only] = endpoints;
    if (only !== undefined && endpoints.length === 1) return senders.restrict(inbound, only.member);
    const cache = this.#reaching.get(inbound) ?? new Map<readonly Endpoint[], readonly Grant[]>();
    this.#reaching.set(inbound, cache);
    const grants =
      cache.get(endpoints) ??
      endpoints.flatMap(({ member, callers }) =>
        senders
          .restrict(inbound, member)
          .map((grant) => ({ ...grant, peers: grant.peers & callers })),
      );
    cache.set(endpoints, grants);
    return grants;
  }

  #accessOf(grants: readonly Grant[]): InboundAccess {
    const access = this.#accessCache.get(grants) ?? {
      anybody: allPeers(grants),
      passing: Array.from(subtractGrants(grants, []), ([callers, ports]) => ({ callers, ports })),
    };
    this.#accessCache.set(grants, access);
    return access;
  }
}
