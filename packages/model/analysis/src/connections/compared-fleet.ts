import { isIpv6 } from "@ringwall/addresses";
import { RingwallError } from "@ringwall/basics";
import { LabelIndex } from "@ringwall/engine";
import type {
  Configuration,
  ModeName,
  RuleSpec,
  SelectorSpec,
  WorkloadRole,
  WorkloadSpec,
} from "@ringwall/policy";
import { LIMITS, modeChange, siteOf, withPeerAddresses, workloadRoles } from "@ringwall/policy";
import { distinctProtocols } from "@ringwall/rendered/decide";
import { memoize, Protocol, parseProtocol, type RuleDirection } from "@ringwall/wire";
import { AddressClasses, isLocalRoute, lastRoutesOf, routesOf } from "./address-classes.ts";
import type { BitSet } from "./bit-set.ts";
import { hasInterfaceRules } from "./conditions.ts";
import { type FleetExemptions, type HostExemptions, NO_EXEMPTIONS } from "./exemption-rules.ts";
import { type Grant, wholeProtocols } from "./grants.ts";
import { isPublic, typicalParts } from "./name-addresses.ts";
import { PeerSets } from "./peer-sets.ts";
import { type Profile, profilesOf } from "./profiles.ts";
import { RuleSide } from "./rule-side.ts";

/** The fleet is too large to analyse exactly. There is no approximate fallback. */
export class FleetTooLargeError extends RingwallError<"too-large"> {
  override readonly name = "FleetTooLargeError";

  constructor(message: string) {
    super("too-large", message);
  }
}

/** Extra inputs to the analysis, in addition to those in the rules. */
interface AnalysisOptions {
  /**
   * Workloads that the author explicitly takes out of enforced mode, on top of those that inventory
   * units take out.
   */
  readonly weakened?: readonly string[];
  /** Treats the workloads that neither side enforces as enforced on both. */
  readonly assumeEnforced?: boolean;
  /** What hosts pass without a rule. Without it, only the rules count. */
  readonly exemptions?: FleetExemptions | undefined;
  readonly selectors?: readonly SelectorSpec[];
  readonly prefixes?: readonly string[];
  readonly protocols?: readonly Protocol[];
  /**
   * Host routes that stand for a workload (`holder` is its index) although it does not hold them: it has
   * lost them, or only its guests see them. See `AddressClasses`.
   */
  readonly former?: readonly { readonly route: string; readonly holder: number }[];
  /** Tells the local addresses of different hosts apart. */
  readonly bySite?: boolean;
}

/** Workloads that have the same rules and enforcement on each side of a change. */
export interface RuleGroup {
  readonly profile: number;
  /** Whether the workloads are enforced before (`was`) and after (`is`) the change. */
  readonly was: boolean;
  readonly is: boolean;
  readonly ids: readonly string[];
  /** Indexes of the workloads, in the order of `ids`. */
  readonly positions: readonly number[];
}

/** One class of a destination's addresses, and the sources that would connect to it. */
export interface Endpoint {
  readonly member: number;
  readonly callers: BitSet;
}

/** Stands in for the address of a destination that has none: only the widest prefixes match it. */
export const UNKNOWN_ADDRESS = "0.0.0.0/32";

/**
 * A fleet reduced to the equivalence classes of workloads and addresses that rules can distinguish,
 * with the rules before and after a change. If no label changes, both sides share their resolved
 * peer sets.
 */
export class ComparedFleet {
  readonly profiles: readonly Profile[];
  /** Profile of each workload, by workload index. */
  readonly profileOf: readonly number[];
  /** Mode of each workload before and after the change. */
  readonly modesBefore: readonly ModeName[];
  readonly modes: readonly ModeName[];
  /** Effective labels of each workload after the change. */
  readonly labels: readonly WorkloadSpec["labels"][];
  readonly classes: AddressClasses;
  readonly before: RuleSide;
  readonly after: RuleSide;
  /** True if either side has outbound rules. Profiles are then split by enforcement too. */
  readonly hasOutbound: boolean;
  /** Grants that allow every connection. */
  readonly everything: readonly Grant[];
  readonly #workloads: readonly WorkloadSpec[];
  readonly #endpoints = new Map<string, readonly Endpoint[]>();
  #typical: BitSet | undefined;
  #public: BitSet | undefined;

  /** Without `before`, both sides use `after`. Throws FleetTooLargeError. */
  constructor(
    before: Configuration | undefined,
    after: Configuration,
    workloads: readonly WorkloadSpec[],
    options: AnalysisOptions = {},
  ) {
    const { weakened, selectors = [], prefixes = [], protocols = [], former = [] } = options;
    const sides = before === undefined ? [after] : [before, after];
    const open = new Set(weakened);
    if (before !== undefined && weakened !== undefined) {
      for (const id of modeChange(before, after, workloads).weakened) open.add(id);
    }
    const later = workloads.map((each) =>
      open.has(each.id) ? { ...each, enforced: false } : each,
    );
    const newer = workloadRoles(after, later);
    const older = before === undefined ? newer : workloadRoles(before, workloads);
    if (options.assumeEnforced === true) enforceRemaining(older, newer);
    this.#workloads = withPeerAddresses(after, workloads);
    this.modesBefore = older.map(({ mode }) => mode);
    this.modes = newer.map(({ mode }) => mode);
    this.labels = newer.map(({ labels }) => labels);
    this.hasOutbound = sides.some(hasOutboundRules);
    const rules = sides.flatMap(rulesOf);
    const scopes = sides.flatMap(({ rulesets }) => rulesets.map(({ scope }) => scope));
    const allSelectors = [...scopes, ...selectorsOf(rules), ...selectors];
    const hasInterfaces = sides.some(hasInterfaceRules);
    const isGuest = (at: number) => hasInterfaces && workloads[at]?.host !== undefined;
    // Without outbound rules, different resolvers must not split the profiles.
    const relevant = memoize((all: HostExemptions) =>
      this.hasOutbound ? all : { ...all, outbound: NO_EXEMPTIONS },
    );
    const profiles = profilesOf(allSelectors, older, newer, this.hasOutbound, isGuest, (at) => {
      const all = options.exemptions?.get(workloads[at]?.id ?? "");
      return all && relevant(all);
    });
    const exempt = [
      ...new Set(profiles.list.flatMap(({ exemptions }) => exemptions ?? [])),
    ].flatMap(({ inbound, outbound }) => [inbound, outbound]);
    const absolute = exempt.flatMap((each) => each.absolute);
    this.profiles = profiles.list;
    this.profileOf = profiles.of;
    const assigned = (route: string, holder: number) => ({
      route,
      profile: profiles.of[holder] ?? 0,
    });
    const expired = this.#expiredRoutes(rules);
    this.classes = new AddressClasses(
      [
        ...sides.flatMap(prefixesOf),
        ...prefixes,
        ...absolute.flatMap(({ peer }) => peer ?? []),
        ...[...expired.values()].flat(),
      ],
      this.#workloads.flatMap((each, at) =>
        routesOf(each).map((route) =>
          isLocalRoute(each, route)
            ? { ...assigned(route, at), local: { guest: each.id, site: siteOf(each) } }
            : assigned(route, at),
        ),
      ),
      former.map(({ route, holder }) => assigned(route, holder)),
      options.bySite,
    );
    this.#checkSize(sides);
    const peersOf = (side: "before" | "after") =>
      new PeerSets(
        this.classes,
        profiles.list.map((profile) => profile[side]),
        expired,
        new Set(profiles.list.flatMap(({ isWithdrawn }, at) => (isWithdrawn[side] ? at : []))),
      );
    const peers = peersOf("after");
    const isChanged = profiles.list.some((profile) => profile.isChanged);
    const ofHosts = [...absolute, ...exempt.flatMap(({ fallback }) => fallback)];
    const used = [
      ...protocolsOf(sides, rules),
      ...protocols,
      ...ofHosts.map((each) => each.protocol),
    ];
    const traffic = wholeProtocols(
      distinctProtocols(used.map((protocol) => ({ protocol, ports: [] }))),
    );
    this.everything = traffic.map((range) => ({ ...range, peers: this.classes.all }));
    this.after = new RuleSide(after, peers, this.classes, traffic, profiles.list);
    const peersBefore = isChanged ? peersOf("before") : peers;
    this.before = new RuleSide(before ?? after, peersBefore, this.classes, traffic, profiles.list);
  }

  /** Groups the first `count` workloads by profile and by enforcement on both sides. */
  ruleGroups(count = this.#workloads.length): RuleGroup[] {
    const keyOf = (at: number) =>
      `${this.profileOf[at]}|${this.modesBefore[at] === "enforced"}|${this.modes[at] === "enforced"}`;
    const all = Array.from({ length: count }, (_, at) => at);
    return Array.from(Map.groupBy(all, keyOf).values(), (positions) => {
      const [first = 0] = positions;
      return {
        profile: this.profileOf[first] ?? 0,
        was: this.modesBefore[first] === "enforced",
        is: this.modes[first] === "enforced",
        ids: positions.map((at) => this.#workloads[at]?.id ?? ""),
        positions,
      };
    });
  }

  /** Returns a test for the groups whose own filtering in a direction may have changed. */
  touchedGroups(direction: RuleDirection): (group: RuleGroup) => boolean {
    const { before, after } = this;
    const changed = [
      ...before.changedRulesets(after, direction),
      ...after.changedRulesets(before, direction),
    ];
    const touched = new Set(changed.flatMap(({ scope }) => after.peers.profiles(scope)));
    return ({ profile, was, is }) =>
      was !== is || (is && (touched.has(profile) || this.profiles[profile]?.isChanged === true));
  }

  /** Returns the peers that a group's own rules and mode allow, before and after the change. */
  allowed({ profile, was, is }: RuleGroup, direction: RuleDirection, condition?: string) {
    return {
      older: was ? this.before.grants(profile, direction, condition) : this.everything,
      newer: is ? this.after.grants(profile, direction, condition) : this.everything,
    };
  }

  /** Returns the interfaces or names that can make a difference to `allowed`. */
  patterns({ profile, was, is }: RuleGroup, direction: RuleDirection): string[] {
    const older = was ? this.before.patterns(profile, direction) : [];
    const newer = is ? this.after.patterns(profile, direction) : [];
    return [...new Set([...older, ...newer])].sort();
  }

  /** The addresses that a name is assumed to have. */
  get typicalAddresses(): BitSet {
    this.#typical ??= this.classes.unassignedWhere(typicalParts);
    return this.#typical;
  }

  /** The public addresses outside the fleet, any of which a name may have. */
  get publicAddresses(): BitSet {
    this.#public ??= this.classes.unassignedWhere((prefixes) => prefixes.filter(isPublic));
    return this.#public;
  }

  /**
   * Returns the classes of a workload's addresses. A source connects to the addresses of its own IP
   * version, or to the others if there are none. Equivalent workloads share one array.
   */
  endpointsOf(at: number): readonly Endpoint[] {
    const workload = this.#workloads[at];
    const known = workload === undefined ? [] : lastRoutesOf(workload);
    const routes = known.length === 0 ? [UNKNOWN_ADDRESS] : known;
    const isDualStack = routes.some(isIpv6) && !routes.every(isIpv6);
    const { classes } = this;
    const members = [
      ...new Set(
        routes.flatMap((route) =>
          workload ? classes.ofAssigned(workload, route) : classes.ofAddress(route),
        ),
      ),
    ];
    const key = members.sort((a, b) => a - b).join();
    const endpoints =
      this.#endpoints.get(key) ??
      members.map((member) => ({
        member,
        callers: isDualStack ? classes.familyOf(member) : classes.all,
      }));
    this.#endpoints.set(key, endpoints);
    return endpoints;
  }

  /** Returns the protocol that represents `protocol` in grants: itself, or `ANY` for the rest. */
  protocolClass(protocol: Protocol): Protocol {
    return this.everything.some((each) => each.protocol === protocol) ? protocol : Protocol.ANY;
  }

  /** Returns, by profile, the last addresses of expired workloads that deny or pass rules keep. */
  #expiredRoutes(rules: readonly RuleSpec[]): Map<number, string[]> {
    const routes = new Map<number, string[]>();
    const selectors = selectorsOf(rules.filter(({ action = "allow" }) => action !== "allow"));
    if (selectors.length === 0) return routes;
    const index = new LabelIndex();
    for (const selector of selectors) index.holdSelector(selector);
    const isSelected = (labels: Profile["after"] = {}) =>
      index.selectorCount(index.holdSet(labels)) > 0;
    for (const [at, workload] of this.#workloads.entries()) {
      if (workload.presence !== "expired") continue;
      const profile = this.profileOf[at] ?? 0;
      const { before, after } = this.profiles[profile] ?? {};
      if (!isSelected(before) && !isSelected(after)) continue;
      const list = routes.get(profile) ?? [];
      list.push(...lastRoutesOf(workload).filter((route) => !isLocalRoute(workload, route)));
      routes.set(profile, list);
    }
    return routes;
  }

  #checkSize(sides: readonly Configuration[]): void {
    const { size } = this.classes;
    const rulesets = sides.reduce((sum, side) => sum + side.rulesets.length, 0);
    if (size * rulesets <= LIMITS.comparedClasses) return;
    const hint = "; use fewer distinct labels or prefixes in rules";
    throw new FleetTooLargeError(
      `${size} address classes times ${rulesets} rulesets is ${size * rulesets}, ` +
        `but the limit is ${LIMITS.comparedClasses}${sides.length > 1 ? hint : ""}`,
    );
  }
}

/** Sets the mode `enforced`, in place, for each workload that has it on neither side. */
function enforceRemaining(older: WorkloadRole[], newer: WorkloadRole[]): void {
  for (const [at, was] of older.entries()) {
    const is = newer[at] ?? was;
    if (was.mode === "enforced" || is.mode === "enforced") continue;
    older[at] = { ...was, mode: "enforced" };
    newer[at] = { ...is, mode: "enforced" };
  }
}

/** True if an enabled ruleset has the key `outbound`. */
export function hasOutboundRules({ rulesets }: Configuration): boolean {
  return rulesets.some(({ enabled, outbound }) => enabled !== false && outbound !== undefined);
}

function rulesOf({ rulesets }: Configuration): RuleSpec[] {
  return rulesets.flatMap(({ rules = [], outbound }) =>
    outbound === undefined ? rules : [...rules, ...outbound],
  );
}

function selectorsOf(rules: readonly RuleSpec[]): SelectorSpec[] {
  return rules.flatMap(({ peers }) =>
    peers.flatMap(({ workloads }) => (workloads ? [workloads] : [])),
  );
}

/** Returns all prefixes in a configuration's rules and address groups. */
export function prefixesOf(configuration: Configuration): string[] {
  const peers = rulesOf(configuration).flatMap((rule) => rule.peers);
  return [
    ...peers.flatMap(({ cidr }) => cidr ?? []),
    ...configuration.addressGroups.flatMap(({ cidrs }) => cidrs),
    ...peers.flatMap(({ except = [] }) => except),
  ];
}

function protocolsOf(sides: readonly Configuration[], rules: readonly RuleSpec[]): Protocol[] {
  const names = new Set<string>();
  for (const { entries = [] } of [...sides.flatMap(({ services }) => services), ...rules]) {
    for (const { protocol } of entries) names.add(protocol);
  }
  return [...names].flatMap((name) => parseProtocol(name) ?? []);
}
