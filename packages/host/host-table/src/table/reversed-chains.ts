/**
 * Evaluates a server's segments by the rules for its client's direction, for connections that conntrack
 * has reversed. These chains only accept. A segment that they do not accept goes on to the ordinary
 * rules. Opening a connection needs a SYN, so a served source port gains a process nothing.
 */
import { type Chain, FROM_CLIENT_PORT, SKIP_KNOWN_DIRECTION } from "@ringwall/nftables";
import { RuleDirection } from "@ringwall/wire";
import { acceptingChains } from "./accepting-chains.ts";
import { type CompiledRule, peerMatch } from "./ruleset.ts";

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

/** Returns the chains of a path, each before the chains that refer to it. */
export function reversedChains(path: ReversedPath, all: readonly CompiledRule[]): Chain[] {
  const { name, direction, peerField, skips, undecided } = path;
  return acceptingChains({
    name,
    skips,
    undecided,
    rules: all.filter(({ rule }) => rule.direction === direction && rule.reversed.length > 0),
    matches: (rule, set) =>
      rule.reversed.map((match) => `${peerMatch(set, `${set.family} ${peerField}`)} ${match}`),
    comment: (rule) => rule.comment,
  });
}
