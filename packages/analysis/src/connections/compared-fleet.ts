import type { Configuration, ModeName, SelectorSpec, WorkloadSpec } from "@ringwall/policy";
import { groupBy, LIMITS, modeChange, workloadRoles } from "@ringwall/policy";
import { AddressClasses, routesOf } from "./address-classes.ts";
import { PeerSets } from "./peer-sets.ts";
import { type Profile, profilesOf } from "./profiles.ts";
import { RuleSide } from "./rule-side.ts";

/** The fleet is too large to analyse exactly. There is no approximate fallback. */
export class FleetTooLargeError extends Error {
  override readonly name = "FleetTooLargeError";
}

/** Extra inputs to the analysis, in addition to those in the rules. */
interface AnalysisOptions {
  /**
   * Workloads that the author explicitly takes out of enforced mode, on top of those that inventory
   * units take out.
   */
  readonly weakened?: readonly string[];
  readonly selectors?: readonly SelectorSpec[];
  readonly prefixes?: readonly string[];
  /** Host routes that a workload (`holder` is its index) has since lost. See `AddressClasses`. */
  readonly former?: readonly { readonly route: string; readonly holder: number }[];
}

/** Destination workloads that a change affects identically. */
export interface DestinationGroup {
  readonly profile: number;
  /** Whether the workloads are enforced before (`was`) and after (`is`) the change. */
  readonly was: boolean;
  readonly is: boolean;
  readonly ids: readonly string[];
}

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
  readonly classes: AddressClasses;
  readonly before: RuleSide;
  readonly after: RuleSide;

  /** Without `before`, both sides use `after`. Throws FleetTooLargeError. */
  constructor(
    before: Configuration | undefined,
    after: Configuration,
    workloads: readonly WorkloadSpec[],
    { weakened, selectors = [], prefixes = [], former = [] }: AnalysisOptions = {},
  ) {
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
    this.modesBefore = older.map(({ mode }) => mode);
    this.modes = newer.map(({ mode }) => mode);
    const profiles = profilesOf([...sides.flatMap(selectorsOf), ...selectors], older, newer);
    this.profiles = profiles.list;
    this.profileOf = profiles.of;
    const held = (route: string, holder: number) => ({ route, profile: profiles.of[holder] ?? 0 });
    this.classes = new AddressClasses(
      [...sides.flatMap(prefixesOf), ...prefixes],
      workloads.flatMap((each, at) => routesOf(each).map((route) => held(route, at))),
      former.map(({ route, holder }) => held(route, holder)),
    );
    this.#checkSize(sides);
    const peersOf = (side: "before" | "after") =>
      new PeerSets(
        this.classes,
        profiles.list.map((profile) => profile[side]),
      );
    const peers = peersOf("after");
    const isChanged = profiles.list.some((profile) => profile.isChanged);
    this.after = new RuleSide(after, peers);
    this.before = new RuleSide(before ?? after, isChanged ? peersOf("before") : peers);
  }

  /**
   * Groups destinations by profile and by enforcement before and after the change. `workloads` must
   * be a leading part of the list that was passed to the constructor.
   */
  destinationGroups(workloads: readonly WorkloadSpec[]): DestinationGroup[] {
    const keyOf = (at: number) =>
      `${this.profileOf[at]}|${this.modesBefore[at] === "enforced"}|${this.modes[at] === "enforced"}`;
    return Array.from(groupBy(workloads.keys(), keyOf).values(), (members) => {
      const [first = 0] = members;
      return {
        profile: this.profileOf[first] ?? 0,
        was: this.modesBefore[first] === "enforced",
        is: this.modes[first] === "enforced",
        ids: members.map((at) => workloads[at]?.id ?? ""),
      };
    });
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

/** Returns all scope and peer selectors of a configuration. */
function selectorsOf({ rulesets }: Configuration): SelectorSpec[] {
  return rulesets.flatMap(({ scope, rules = [] }) => [
    scope,
    ...rules.flatMap(({ peers }) => peers.map(({ workloads = {} }) => workloads)),
  ]);
}

/** Returns all prefixes in a configuration's rules and address groups. */
export function prefixesOf({ rulesets, addressGroups }: Configuration): string[] {
  const peers = rulesets.flatMap(({ rules = [] }) => rules.flatMap((rule) => rule.peers));
  return [
    ...peers.flatMap(({ cidr }) => cidr ?? []),
    ...addressGroups.flatMap(({ cidrs }) => cidrs),
  ];
}
