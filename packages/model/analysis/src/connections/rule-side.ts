import type { Configuration, PolicyRule, PortRange, RulesetSpec } from "@ringwall/policy";
import { append, joinPolicyRules } from "@ringwall/policy";
import { RuleAction, RuleDirection, RuleTier } from "@ringwall/wire";
import type { AddressClasses } from "./address-classes.ts";
import { EMPTY } from "./bit-set.ts";
import {
  hasDomainRules,
  hasInterfaceRules,
  matchesCondition,
  onInterface,
  patternsOf,
} from "./conditions.ts";
import {
  type DirectedExemptions,
  directed,
  exemptionListOf,
  exemptionRules,
  exemptionsKey,
} from "./exemption-rules.ts";
import { decideGrants, type Grant, rangesOf } from "./grants.ts";
import type { PeerSets } from "./peer-sets.ts";
import type { Profile } from "./profiles.ts";
import { ResolvedRules } from "./resolved-rules.ts";

/** The resolved rules on one side (before or after) of a configuration change. */
export class RuleSide {
  readonly rulesets: readonly RulesetSpec[];
  readonly rules: ResolvedRules;
  readonly peers: PeerSets;
  readonly classes: AddressClasses;
  /** All traffic, as one range for each protocol that the rules can distinguish. */
  readonly traffic: readonly PortRange[];
  /** Indexes of the rulesets whose scope matches each profile. Built lazily. */
  #rulesetsByProfile: ReadonlyMap<number, readonly number[]> | undefined;
  /** Cache of grants, keyed by direction and applicable rulesets, which many profiles share. */
  readonly #grants = new Map<string, readonly Grant[]>();
  readonly #matches = new Map<PolicyRule, readonly Grant[]>();
  readonly #profiles: readonly Profile[];
  readonly #hasConditions: boolean;
  /** Cache of `#conditionalRules`, keyed like `#grants`. */
  readonly #conditional = new Map<string, readonly PolicyRule[]>();
  /** Cache of `exemptionRules`, keyed like `#grants`. */
  readonly #exempt = new Map<string, readonly PolicyRule[]>();

  constructor(
    configuration: Configuration,
    peers: PeerSets,
    classes: AddressClasses,
    traffic: readonly PortRange[],
    profiles: readonly Profile[],
  ) {
    this.#profiles = profiles;
    this.#hasConditions = hasInterfaceRules(configuration) || hasDomainRules(configuration);
    this.rulesets = configuration.rulesets;
    this.peers = peers;
    this.classes = classes;
    this.traffic = traffic;
    this.rules = new ResolvedRules(configuration, peers);
  }

  /** Returns the sources that a profile's inbound rules allow. */
  into(profile: number, condition?: string): readonly Grant[] {
    return this.grants(profile, RuleDirection.INBOUND, condition);
  }

  /**
   * Returns the peers that a profile's own rules allow. Equal rulesets give the same array.
   * `condition` is the interface or the destination's name. Without it, no rule matches by either.
   */
  grants(profile: number, direction: RuleDirection, condition?: string): readonly Grant[] {
    const conditional = this.#conditionalRules(profile, direction);
    const met = conditional.filter((rule) => matchesCondition(rule, condition));
    // A matching name stands for every address, so rules that differ only in peers share a result.
    const effects = met.map((rule) =>
      rule.domains ? trafficKey(rule) : conditional.indexOf(rule),
    );
    const key = `${this.#keyOf(profile, direction)}|${conditional.length}|${effects.join()}`;
    const grants =
      this.#grants.get(key) ??
      this.#evaluate(profile, direction, met.length > 0 ? condition : undefined);
    this.#grants.set(key, grants);
    return grants;
  }

  /** Returns the interfaces or names that can make a difference to `grants`. */
  patterns(profile: number, direction: RuleDirection): string[] {
    return patternsOf(this.#conditionalRules(profile, direction));
  }

  /** Returns the rules that apply to a profile in one direction, in document order, and then its `exemptionRules`. */
  rulesOf(profile: number, direction: RuleDirection): PolicyRule[] {
    const rules = this.#positionsOf(profile).flatMap((at) => {
      const ruleset = this.rulesets[at];
      return ruleset === undefined ? [] : this.#rulesIn(ruleset, direction);
    });
    const exemptions = this.#exemptionsOf(profile, direction);
    if (exemptionsKey(exemptions) === "") return rules;
    const key = this.#keyOf(profile, direction);
    const exempt = this.#exempt.get(key) ?? exemptionRules(rules, direction, exemptions);
    this.#exempt.set(key, exempt);
    return [...rules, ...exempt];
  }

  /** Groups the profiles by what their hosts pass without a rule. Those without exemptions are left out. */
  exemptProfiles(direction: RuleDirection): Map<DirectedExemptions, number[]> {
    const groups = new Map<DirectedExemptions, number[]>();
    for (const profile of this.#profiles.keys()) {
      const exemptions = this.#exemptionsOf(profile, direction);
      if (exemptionsKey(exemptions) !== "") append(groups, exemptions, profile);
    }
    return groups;
  }

  /** Returns the connections that a rule matches, whether or not an earlier rule decides them. */
  matchesOf(rule: PolicyRule): readonly Grant[] {
    const known = this.#matches.get(rule);
    if (known !== undefined) return known;
    const peers = this.rules.peersOf(rule);
    const ranges = peers === EMPTY ? [] : rangesOf(rule, this.traffic);
    const grants = ranges.map((range) => ({ ...range, peers }));
    this.#matches.set(rule, grants);
    return grants;
  }

  /** Returns the rulesets that `other` lacks or whose effect in a direction differs there. */
  changedRulesets(other: RuleSide, direction: RuleDirection): RulesetSpec[] {
    const others = new Map(other.rulesets.map((ruleset) => [ruleset.name, ruleset]));
    return this.rulesets.filter((ruleset) => {
      const namesake = others.get(ruleset.name);
      if (namesake === undefined) return true;
      if (JSON.stringify(namesake.scope) !== JSON.stringify(ruleset.scope)) return true;
      const ours = this.#rulesIn(ruleset, direction);
      const theirs = other.#rulesIn(namesake, direction);
      return (
        ours.length !== theirs.length ||
        ours.some((rule, at) => {
          const counterpart = theirs[at];
          return (
            counterpart === undefined ||
            effectKey(rule) !== effectKey(counterpart) ||
            this.rules.peersOf(rule) !== other.rules.peersOf(counterpart)
          );
        })
      );
    });
  }

  #conditionalRules(profile: number, direction: RuleDirection): readonly PolicyRule[] {
    if (!this.#hasConditions) return [];
    if (direction === RuleDirection.INBOUND && this.#profiles[profile]?.isGuest) return [];
    const key = this.#keyOf(profile, direction);
    const rules =
      this.#conditional.get(key) ??
      this.rulesOf(profile, direction).filter((rule) => rule.interfaces ?? rule.domains);
    this.#conditional.set(key, rules);
    return rules;
  }

  #keyOf(profile: number, direction: RuleDirection): string {
    const exempt = exemptionsKey(this.#exemptionsOf(profile, direction));
    return `${direction}|${this.#positionsOf(profile).join()}|${exempt}`;
  }

  #exemptionsOf(profile: number, direction: RuleDirection): DirectedExemptions {
    return directed(this.#profiles[profile]?.exemptions, direction);
  }

  #evaluate(profile: number, direction: RuleDirection, condition?: string): readonly Grant[] {
    const rules = onInterface(this.rulesOf(profile, direction), condition);
    if (
      direction === RuleDirection.INBOUND &&
      rules.every((rule) => rule.tier === RuleTier.ORDINARY || exemptionListOf(rule))
    ) {
      // Order cannot matter here: the allow rules add up, and everything else is denied.
      return rules.flatMap((rule) =>
        rule.action === RuleAction.ALLOW ? this.matchesOf(rule) : [],
      );
    }
    return decideGrants(
      joinPolicyRules([
        rules.filter((rule) => rule.peers.length > 0 || matchesCondition(rule, condition)),
      ]),
      direction,
      this.traffic,
      this.classes.all,
      (rule) => (matchesCondition(rule, condition) ? this.classes.all : this.rules.peersOf(rule)),
    );
  }

  #rulesIn(ruleset: RulesetSpec, direction: RuleDirection): PolicyRule[] {
    return this.rules.of(ruleset).filter((rule) => rule.direction === direction);
  }

  #positionsOf(profile: number): readonly number[] {
    this.#rulesetsByProfile ??= this.#indexRulesetsByProfile();
    return this.#rulesetsByProfile.get(profile) ?? [];
  }

  #indexRulesetsByProfile(): Map<number, number[]> {
    const positions = new Map<number, number[]>();
    for (const [at, { scope }] of this.rulesets.entries()) {
      for (const profile of this.peers.profiles(scope)) append(positions, profile, at);
    }
    return positions;
  }
}

/** Returns a key that is equal for rules that treat a matching peer alike. */
export function effectKey(rule: PolicyRule): string {
  return `${trafficKey(rule)} ${rule.interfaces ?? rule.domains ?? ""}`;
}

function trafficKey({ tier, order, action, protocol, ports }: PolicyRule): string {
  let key = `${tier} ${order} ${action} ${protocol}`;
  for (const { start, end } of ports) key += ` ${start}-${end}`;
  return key;
}
