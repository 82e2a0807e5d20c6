/**
 * Evaluates a server's segments by the rules for its client's direction, for connections that conntrack
 * has reversed (docs/adr/0022-reversed-connections.md). These chains only accept. A segment that they do
 * not accept goes on to the ordinary rules.
 */
import {
  type Chain,
  FROM_CLIENT_PORT,
  regularChain,
  SKIP_KNOWN_DIRECTION,
} from "@ringwall/nftables";
import { tierName } from "@ringwall/rendered";
import { RuleAction, RuleDirection } from "@ringwall/wire";
import { loadGuardRules } from "./load-guard.ts";
import type { CompiledRule } from "./ruleset.ts";
import { Sections } from "./sections.ts";

/** The rules of one direction, as they apply to segments that travel the other way. */
interface ReversedPath {
  readonly name: string;
  readonly direction: RuleDirection;
  readonly peerField: "saddr" | "daddr";
  /** Rules that leave the path before any policy rule. */
  readonly skips: readonly string[];
  /** The verdict if no rule decides. */
  readonly undecided: string;
}

/** The inbound rules, for segments that this host sends. */
export const REVERSED_INBOUND: ReversedPath = {
  name: "reversed_in",
  direction: RuleDirection.INBOUND,
  peerField: "daddr",
  // Otherwise an inbound rule for all ports would keep every old outbound connection to its peers.
  skips: [SKIP_KNOWN_DIRECTION, `${FROM_CLIENT_PORT} return comment "outbound"`],
  undecided: "return",
};

/** The outbound rules, for segments that this host receives. */
export const REVERSED_OUTBOUND: ReversedPath = {
  name: "reversed_out",
  direction: RuleDirection.OUTBOUND,
  peerField: "saddr",
  skips: [],
  undecided: "accept",
};

/**
 * Returns the chains of a path, each before the chains that refer to it. Each tier leads to the next
 * by `goto`, so that a deny rule's `return` leaves the whole path.
 */
export function reversedChains(path: ReversedPath, all: readonly CompiledRule[]): Chain[] {
  const rules = all.filter(
    ({ rule }) => rule.direction === path.direction && rule.reversed.length > 0,
  );
  const chains: Chain[] = [];
  let next = path.undecided;
  for (const tier of [...new Set(rules.map(({ rule }) => rule.tier))].reverse()) {
    const name = `${path.name}_${tierName(tier)}`;
    const ofTier = rules.filter(({ rule }) => rule.tier === tier);
    chains.push(...tierChains(name, path, ofTier, next));
    next = `goto ${name}`;
  }
  const hasDenyOrPass = rules.some(({ rule }) => rule.action !== RuleAction.ALLOW);
  const guard = hasDenyOrPass ? loadGuardRules("return") : [];
  return [...chains, regularChain(path.name, [...path.skips, ...guard, `${next} comment "rules"`])];
}

function tierChains(
  name: string,
  { peerField }: ReversedPath,
  rules: readonly CompiledRule[],
  next: string,
): readonly Chain[] {
  const sections = new Sections(name);
  for (const { rule, number, sets } of rules) {
    if (rule.action === RuleAction.ALLOW) sections.begin(number);
    else sections.beginInHead();
    const leave = rule.action === RuleAction.PASS ? next : "return";
    const verdict = rule.action === RuleAction.ALLOW ? "accept" : leave;
    for (const set of sets) {
      const peer = `${set.family} ${peerField} @${set.name}`;
      for (const match of rule.reversed)
        sections.add(`${peer} ${match} ${verdict} comment "${rule.comment}"`);
    }
  }
  sections.beginInHead();
  sections.add(`${next} comment "rules"`);
  return sections.chains;
}
