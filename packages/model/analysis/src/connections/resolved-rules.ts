import type { Configuration, PeerSpec, PolicyRule, RulesetSpec } from "@ringwall/policy";
import { isEnded, type RulesetCompiler, rulesetCompiler } from "@ringwall/policy";
import { RuleAction } from "@ringwall/wire";
import { type BitSet, EMPTY } from "./bit-set.ts";
import type { PeerSets } from "./peer-sets.ts";

/** Compiles the rulesets of one configuration and resolves their peers, lazily and with caching. */
export class ResolvedRules {
  readonly #compiler: RulesetCompiler;
  readonly #peers: PeerSets;
  readonly #resolved = new Map<PolicyRule, BitSet>();

  constructor(configuration: Configuration, peers: PeerSets) {
    this.#compiler = rulesetCompiler(configuration);
    this.#peers = peers;
  }

  get addressGroups(): RulesetCompiler["addressGroups"] {
    return this.#compiler.addressGroups;
  }

  /** Returns a ruleset's rules for both directions, in authored order. */
  of(ruleset: RulesetSpec): readonly PolicyRule[] {
    return this.#compiler.compile(ruleset);
  }

  /** Returns the addresses that a rule matches, apart from those of its domains. */
  peersOf(rule: PolicyRule): BitSet {
    const known = this.#resolved.get(rule);
    if (known !== undefined) return known;
    const keepsExpired = rule.action !== RuleAction.ALLOW;
    const set = authoredPeers(rule).reduce(
      (all, peer) => (peer.domain === undefined ? all | this.#peer(peer, keepsExpired) : all),
      EMPTY,
    );
    this.#resolved.set(rule, set);
    return set;
  }

  #peer({ workloads, addressGroup, cidr = "", except }: PeerSpec, keepsExpired: boolean): BitSet {
    if (workloads !== undefined) {
      const live = this.#peers.selected(workloads);
      return keepsExpired ? live | this.#peers.expired(workloads) : live;
    }
    const cidrs =
      addressGroup === undefined ? [cidr] : this.#compiler.addressGroups.get(addressGroup);
    const set = this.#inPrefixes(cidrs ?? []);
    return except === undefined ? set : set & ~this.#inPrefixes(except);
  }

  #inPrefixes(cidrs: readonly string[]): BitSet {
    return cidrs.reduce((set, each) => set | this.#peers.inPrefix(each), EMPTY);
  }
}

/**
 * Returns a rule's peers with `except` as written. Address classes built from these are fewer than
 * those of the remaining prefixes, and results can name the exception. An ended rule has none.
 */
export function authoredPeers({ origin, peers }: PolicyRule): readonly PeerSpec[] {
  return origin === undefined || isEnded(origin.rule) ? peers : origin.rule.peers;
}
