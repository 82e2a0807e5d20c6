import { append, type PolicyRule } from "@ringwall/policy";
import { compareRules, type DecisionRule } from "@ringwall/rendered/decide";
import { RuleAction, RuleDirection } from "@ringwall/wire";
import { type BitSet, bitSet, EMPTY, membersOf } from "./bit-set.ts";
import { matchesCondition } from "./conditions.ts";
import { exemptionRules } from "./exemption-rules.ts";
import { decideGrants, type Grant, intersectGrants } from "./grants.ts";
import { authoredPeers } from "./resolved-rules.ts";
import { effectKey, type RuleSide } from "./rule-side.ts";

/** Equivalent outbound rules of any number of rulesets, with the profiles that they apply to. */
interface SenderRule extends DecisionRule {
  readonly profiles: Set<number>;
  /** The profiles as sender bits. Computed lazily. */
  bits: BitSet | undefined;
}

/** The outbound rules that have the same peers, keyed by `effectKey`. */
interface PeerGroup {
  readonly destinations: BitSet;
  readonly rules: Map<string, SenderRule>;
}

/**
 * The outbound rules of a fleet, indexed by destination. For one destination, `decide` runs over
 * the rules that match it with the senders as bits, so one call evaluates every sender.
 *
 * A sender's bit is its address class. An address that workloads of several profiles share can send
 * if any of them can, so each of those profiles gets a bit of its own above the classes.
 */
export class Senders {
  readonly #side: RuleSide;
  readonly #groups = new Map<string, PeerGroup>();
  /** The bit of each profile that shares an address. */
  readonly #sharerBits = new Map<number, number>();
  /** Each shared address class, with the bits of its holders. */
  readonly #shared: readonly { readonly member: number; readonly holders: BitSet }[];
  readonly #unshared: BitSet;
  readonly #everyone: BitSet;
  /** For each address class, the indexes of the groups that match it. Built lazily. */
  #index: { groups: readonly PeerGroup[]; byMember: ReadonlyMap<number, number[]> } | undefined;
  readonly #grants = new Map<string, readonly Grant[]>();
  readonly #restricted = new Map<readonly Grant[], Map<readonly Grant[], readonly Grant[]>>();

  /**
   * Rules apply only to the profiles for which `isEnforced` returns true. With `name`, every
   * destination outside the fleet has that name.
   */
  constructor(side: RuleSide, isEnforced: (profile: number) => boolean, name?: string) {
    this.#side = side;
    const { classes } = side;
    const shared = classes.shared();
    for (const profile of new Set(shared.flatMap(({ profiles }) => profiles))) {
      this.#sharerBits.set(profile, classes.size + this.#sharerBits.size);
    }
    this.#shared = shared.map(({ member, profiles }) => ({
      member,
      holders: this.#sharersAmong(profiles),
    }));
    const members = shared.map(({ member }) => member);
    this.#unshared = classes.all & ~bitSet(members, classes.size);
    this.#everyone = this.#unshared | this.#sharersAmong([...this.#sharerBits.keys()]);
    for (const ruleset of side.rulesets) {
      if (ruleset.outbound === undefined) continue;
      const profiles = side.peers.profiles(ruleset.scope).filter(isEnforced);
      if (profiles.length === 0) continue;
      for (const rule of side.rules.of(ruleset)) {
        if (rule.direction === RuleDirection.OUTBOUND) this.#add(rule, profiles, name);
      }
    }
    for (const [exemptions, all] of side.exemptProfiles(RuleDirection.OUTBOUND)) {
      const profiles = all.filter(isEnforced);
      if (profiles.length === 0) continue;
      for (const rule of exemptionRules([], RuleDirection.OUTBOUND, exemptions))
        this.#add(rule, profiles, name);
    }
  }

  /** Removes from `inbound` the sources that cannot send to an address class. */
  restrict(inbound: readonly Grant[], member: number): readonly Grant[] {
    if (inbound.length === 0 || this.#groups.size === 0) return inbound;
    const senders = this.#sendersTo(member);
    const cache = this.#restricted.get(senders) ?? new Map<readonly Grant[], readonly Grant[]>();
    this.#restricted.set(senders, cache);
    const grants = cache.get(inbound) ?? intersectGrants(inbound, senders);
    cache.set(inbound, grants);
    return grants;
  }

  /** Returns the destinations of the rules that `other` lacks or applies to other profiles. */
  changedDestinations(other: Senders): BitSet {
    let changed = EMPTY;
    for (const [key, { destinations, rules }] of this.#groups) {
      const theirs = other.#groups.get(key);
      const isSame = [...rules].every(([effect, { profiles }]) => {
        const others = theirs?.rules.get(effect)?.profiles;
        return others?.size === profiles.size && [...profiles].every((each) => others.has(each));
      });
      if (!isSame || theirs === undefined) changed |= destinations;
      else if (theirs.destinations !== destinations) changed |= destinations ^ theirs.destinations;
    }
    return changed;
  }

  #add(rule: PolicyRule, profiles: readonly number[], name: string | undefined): void {
    const { classes, rules } = this.#side;
    const byName = matchesCondition(rule, name) ? classes.unassignedIn(classes.all) : EMPTY;
    // Only allow rules drop expired workloads, so equal peers can differ by action.
    const key = `${rule.action === RuleAction.ALLOW}${JSON.stringify(authoredPeers(rule))}`;
    const group = this.#groups.get(key) ?? {
      destinations: rules.peersOf(rule) | byName,
      rules: new Map<string, SenderRule>(),
    };
    this.#groups.set(key, group);
    const effect = effectKey(rule);
    const merged = group.rules.get(effect) ?? { ...rule, profiles: new Set(), bits: undefined };
    group.rules.set(effect, merged);
    for (const profile of profiles) merged.profiles.add(profile);
  }

  #sendersTo(member: number): readonly Grant[] {
    this.#index ??= this.#buildIndex();
    const { groups, byMember } = this.#index;
    const positions = byMember.get(member) ?? [];
    const key = positions.join();
    const known = this.#grants.get(key);
    if (known !== undefined) return known;
    const rules = positions.flatMap((at) => [...(groups[at]?.rules.values() ?? [])]);
    const decided = decideGrants(
      rules.sort(compareRules),
      RuleDirection.OUTBOUND,
      this.#side.traffic,
      this.#everyone,
      (rule) => this.#bitsOf(rule),
    );
    const grants =
      this.#shared.length === 0
        ? decided
        : decided.map((grant) => ({ ...grant, peers: this.#classesOf(grant.peers) }));
    this.#grants.set(key, grants);
    return grants;
  }

  #buildIndex() {
    const groups = [...this.#groups.values()];
    const byMember = new Map<number, number[]>();
    for (const [at, { destinations }] of groups.entries()) {
      for (const member of membersOf(destinations)) append(byMember, member, at);
    }
    return { groups, byMember };
  }

  #bitsOf(rule: SenderRule): BitSet {
    rule.bits ??=
      (this.#side.classes.assignedTo(rule.profiles) & this.#unshared) |
      this.#sharersAmong([...rule.profiles]);
    return rule.bits;
  }

  #sharersAmong(profiles: readonly number[]): BitSet {
    const bits = profiles.flatMap((profile) => this.#sharerBits.get(profile) ?? []);
    return bitSet(bits, this.#side.classes.size + this.#sharerBits.size);
  }

  /** Converts sender bits to address classes. */
  #classesOf(bits: BitSet): BitSet {
    const members = this.#shared.flatMap(({ member, holders }) =>
      (bits & holders) === EMPTY ? [] : [member],
    );
    return (bits & this.#unshared) | bitSet(members, this.#side.classes.size);
  }
}
