import { type BodyDigest, EnforcementMode } from "@ringwall/wire";
import type { Members } from "./members.ts";

/** The only table that the agent makes, changes and removes. */
export const TABLE = "inet ringwall";

/** Chain of the allow rules. The name of every chain that has some begins with this one. */
export const ALLOW_CHAIN = "allow";

/** Chain of the same rules for ports that the host publishes for others. */
export const ALLOW_PUBLISHED_CHAIN = "allow_published";

/** Chain of everything that comes in. */
export const INPUT_CHAIN = "input";

/** An empty chain with this beginning carries the digest of the body in force. */
export const BODY_CHAIN = "body_";

/** Sets that the kernel fills with what no rule allows: with ports, and for other protocols. */
export const DENIED_SETS = {
  ports4: "denied4_ports",
  other4: "denied4_other",
  ports6: "denied6_ports",
  other6: "denied6_other",
} as const;

/** Sets of established flows that were cut off, by family. */
export const CUT_SETS = { ip: "cut4", ip6: "cut6" } as const;

/** Comment of the last rule of the input chain in each mode: by it a host tells in which it is. */
export const MODE_COMMENTS = {
  enforced: "denied",
  simulation: "would be denied",
  visibility: "not allowed by a rule",
} as const;

/** The mode that a comment stands for; unspecified if for none. */
export function modeOfComment(comment: string): EnforcementMode {
  switch (comment) {
    case MODE_COMMENTS.enforced:
      return EnforcementMode.ENFORCED;
    case MODE_COMMENTS.simulation:
      return EnforcementMode.SIMULATION;
    case MODE_COMMENTS.visibility:
      return EnforcementMode.VISIBILITY;
    default:
      return EnforcementMode.UNSPECIFIED;
  }
}

/** A set of addresses. */
export interface AddressSet {
  readonly name: string;
  readonly type: "ipv4_addr" | "ipv6_addr";
  /** True if it holds prefixes, false if it holds bare addresses. */
  readonly interval: boolean;
  /** Disjoint. */
  readonly elements: Members;
}

/** A chain with its rules in order. */
export interface Chain {
  readonly name: string;
  /** Hook line of a base chain; empty for one that is jumped to. */
  readonly hook: string;
  readonly rules: readonly string[];
}

/** An allow rule as it was compiled. */
export interface CompiledRule {
  /** Number in the names of its sets, and of the section that it may begin. */
  readonly number: number;
  readonly peers: readonly string[];
}

/** A compiled policy. */
export interface Ruleset {
  /** Digest of the policy's body. */
  readonly body: BodyDigest;
  readonly addressSets: readonly AddressSet[];
  /** Further sets as they are declared; the kernel or the agent fills them later. */
  readonly flowSets: readonly string[];
  readonly chains: readonly Chain[];
  /** Allow rules by id. */
  readonly allowed: ReadonlyMap<string, CompiledRule>;
  /** Rule id of each comment in the allow chain. */
  readonly ruleIds: ReadonlyMap<string, string>;
}

/** Members of some sets together. */
export function countMembers(sets: readonly AddressSet[]): number {
  return sets.reduce((sum, { elements }) => sum + elements.length, 0);
}

/** Rules of some chains together. */
export function countRules(chains: readonly Chain[]): number {
  return chains.reduce((sum, { rules }) => sum + rules.length, 0);
}

/** Chains of a ruleset that the one before lacks, or has with other rules. */
export function changedChains(from: Ruleset, to: Ruleset): readonly Chain[] {
  const before = new Map(from.chains.map((chain) => [chain.name, chain]));
  return to.chains.filter((chain) => !isSameChain(before.get(chain.name), chain));
}

/** True for the same name and rules. */
export function isSameChain(before: Chain | undefined, after: Chain): boolean {
  return (
    before === after ||
    (before?.name === after.name &&
      before.rules.length === after.rules.length &&
      before.rules.every((rule, index) => rule === after.rules[index]))
  );
}
