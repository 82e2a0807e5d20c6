/** The model of an nftables table. A layout builds one, and `TableDriver` keeps it in the kernel. */
import type { BodyDigest, RuleAction, RuleTier } from "@ringwall/wire";
import { formatRule, type Rule } from "./rule.ts";
import type { SetElements } from "./set-elements.ts";

/** Name prefix of an empty chain whose suffix is the digest of the installed policy body. */
export const BODY_CHAIN = "body_";

/** A set of addresses. */
export interface AddressSet {
  readonly name: string;
  readonly type: "ipv4_addr" | "ipv6_addr";
  /** True if it holds prefixes, false if it holds bare addresses. */
  readonly interval: boolean;
  /** The elements do not overlap. */
  readonly elements: SetElements;
  /** The action of the policy rules whose peers it holds. Absent if no such rule uses it. */
  readonly action?: RuleAction;
  /** The tier of all the pass rules that use the set. Without it, their set never changes in place. */
  readonly tier?: RuleTier;
}

/** A set that is filled after loading. Its elements survive updates and are never drift. */
export interface DynamicSet {
  readonly name: string;
  readonly declaration: string;
}

/** A map or set whose elements decide which chains apply to an address. */
export interface BindingSet {
  readonly name: string;
  readonly declaration: string;
  /** Maps the key of each element to the rest of its text, such as `: goto web`. */
  readonly entries: ReadonlyMap<string, string>;
  /** Converts an element of nft's JSON listing to an entry. Empty for a foreign element. */
  read(listed: unknown): [key: string, rest: string][];
}

/** A `BindingSet` that leads each key to a chain. */
export interface VerdictMap extends BindingSet {
  readonly key: "ip saddr" | "ip6 saddr" | "meta mark";
  readonly targets: ReadonlyMap<string, string>;
}

/** A chain with its rules in order. */
export interface Chain {
  readonly name: string;
  /** Hook line of a base chain. Empty for a regular chain. */
  readonly hook: string;
  readonly rules: readonly string[];
}

/** Everything in a table. A name keeps its declaration or hook from one version to the next. */
export interface Table {
  /** Family and name, such as `inet ringwall`. */
  readonly name: string;
  /** Digest of the policy's body, if the table holds exactly one policy. */
  readonly body?: BodyDigest;
  readonly addressSets: readonly AddressSet[];
  readonly dynamicSets: readonly DynamicSet[];
  readonly bindingSets?: readonly (BindingSet | VerdictMap)[];
  readonly chains: readonly Chain[];
  /** True if every packet is matched against the address sets in their order. */
  readonly hasOrderedSets?: boolean;
  /**
   * Groups of verdict maps. A packet follows at most one element of each group. Typed chains that use
   * address sets must be reachable only through verdict maps and each other.
   */
  readonly exclusiveMaps?: readonly (readonly string[])[];
  /** Returns the names of the address sets that packets can reach. Default: all. */
  reachableSets?(): ReadonlySet<string>;
  /** True for a peer whose own rules are in this table too. Default: false. */
  isLocalPeer?(address: string): boolean;
}

/** Returns the names of all sets and maps. */
export function setNames({ addressSets, dynamicSets, bindingSets = [] }: Table): string[] {
  return [...addressSets, ...dynamicSets, ...bindingSets].map(({ name }) => name);
}

/** Returns the total number of elements in the sets. */
export function countElements(sets: readonly AddressSet[]): number {
  return sets.reduce((sum, { elements }) => sum + elements.length, 0);
}

/** Returns the total number of rules in the chains. */
export function countRules(chains: readonly Chain[]): number {
  return chains.reduce((sum, { rules }) => sum + rules.length, 0);
}

/** Returns the chains of `to` that are new or whose rules differ from those in `from`. */
export function changedChains(from: Table, to: Table): readonly Chain[] {
  const before = new Map(from.chains.map((chain) => [chain.name, chain]));
  return to.chains.filter((chain) => !isSameChain(before.get(chain.name), chain));
}

/** True if both chains have the same name and rules. */
export function isSameChain(before: Chain | undefined, after: Chain): boolean {
  return (
    before === after ||
    (before?.name === after.name &&
      before.rules.length === after.rules.length &&
      before.rules.every((rule, index) => rule === after.rules[index]))
  );
}

/** Where the kernel runs a base chain. */
export interface ChainHook {
  readonly hook: string;
  /** A number, or a name with an offset such as `filter + 5`. */
  readonly priority: number | string;
  /** Default: `filter`. */
  readonly type?: "filter" | "nat";
}

/** Returns a chain that the kernel runs at a hook. It accepts what its rules do not decide. */
export function baseChain(
  name: string,
  { hook, priority, type = "filter" }: ChainHook,
  rules: readonly string[],
): Chain {
  return { name, hook: `type ${type} hook ${hook} priority ${priority}; policy accept;`, rules };
}

/** Returns a chain without a hook. */
export function regularChain(name: string, rules: readonly string[]): Chain {
  return { name, hook: "", rules };
}

/** Keyed by the formatted rules, so that a copy of a chain with other rules has no typed ones. */
const typedRules = new WeakMap<Chain["rules"], readonly Rule[]>();

/** Returns a chain without a hook, which an update can write without nft. */
export function typedChain(name: string, rules: readonly Rule[]): Chain {
  const chain = regularChain(name, rules.map(formatRule));
  typedRules.set(chain.rules, rules);
  return chain;
}

/** Returns the rules from which `typedChain` has made this chain, if it has. */
export function typedRulesOf({ hook, rules }: Chain): readonly Rule[] | undefined {
  return hook === "" ? typedRules.get(rules) : undefined;
}
