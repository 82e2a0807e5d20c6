import type { Configuration, RulesetSpec } from "@ringwall/policy";
import { append } from "@ringwall/policy";
import type { PeerSets } from "./peer-sets.ts";
import { type Grant, RuleGrants } from "./rule-grants.ts";

/** The resolved rules on one side (before or after) of a configuration change. */
export class RuleSide {
  readonly rulesets: readonly RulesetSpec[];
  readonly grants: RuleGrants;
  readonly peers: PeerSets;
  /** Indexes of the rulesets whose scope matches each profile. Built lazily. */
  #rulesetsByProfile: ReadonlyMap<number, readonly number[]> | undefined;
  /** Cache of grants, keyed by the list of applicable rulesets, which many profiles share. */
  readonly #into = new Map<string, readonly Grant[]>();

  constructor(configuration: Configuration, peers: PeerSets) {
    this.rulesets = configuration.rulesets;
    this.peers = peers;
    this.grants = new RuleGrants(configuration, peers);
  }

  /** Returns a profile's inbound grants. Profiles with the same rulesets share one array. */
  into(profile: number): readonly Grant[] {
    this.#rulesetsByProfile ??= this.#indexRulesetsByProfile();
    const positions = this.#rulesetsByProfile.get(profile) ?? [];
    const key = positions.join();
    const known = this.#into.get(key);
    if (known !== undefined) return known;
    const grants = positions.flatMap((at) => {
      const ruleset = this.rulesets[at];
      return ruleset === undefined ? [] : this.grants.of(ruleset);
    });
    this.#into.set(key, grants);
    return grants;
  }

  #indexRulesetsByProfile(): Map<number, number[]> {
    const protectors = new Map<number, number[]>();
    for (const [at, { scope }] of this.rulesets.entries()) {
      for (const profile of this.peers.profiles(scope)) append(protectors, profile, at);
    }
    return protectors;
  }
}
