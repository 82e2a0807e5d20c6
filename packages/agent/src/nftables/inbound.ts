import { Protocol, type ResolvedRule } from "@ringwall/wire";
import { toNftComment } from "./comment.ts";
import { inexpressible } from "./inexpressible.ts";
import { L4 } from "./l4-protocol.ts";
import { memoize } from "./memoize.ts";
import { peerCover } from "./peer-cover.ts";
import { portMatch } from "./port-cover.ts";
import { dialledMatches } from "./published.ts";
import {
  type AddressSet,
  ALLOW_CHAIN,
  ALLOW_PUBLISHED_CHAIN,
  type Chain,
  type CompiledRule,
} from "./ruleset.ts";
import { Sections } from "./sections.ts";

const KINDS = [
  { key: "hosts4", family: "ip", type: "ipv4_addr", interval: false },
  { key: "nets4", family: "ip", type: "ipv4_addr", interval: true },
  { key: "hosts6", family: "ip6", type: "ipv6_addr", interval: false },
  { key: "nets6", family: "ip6", type: "ipv6_addr", interval: true },
] as const;

/** The compiled form of a policy's inbound rules. */
export interface Inbound {
  /** Allow chains for the host's own ports and for published (forwarded) ports. */
  readonly chains: readonly Chain[];
  readonly addressSets: readonly AddressSet[];
  /** Compiled rules by rule id. */
  readonly allowed: ReadonlyMap<string, CompiledRule>;
  /** Maps each nft comment to its rule id. */
  readonly ruleIds: ReadonlyMap<string, string>;
}

/** The previous compilation, used to keep the set names of surviving rules stable. */
export interface PreviousCompilation {
  readonly allowed: ReadonlyMap<string, CompiledRule>;
  /**
   * Names of sets to keep even when empty, so that peers can be removed and added without changing
   * any chain. If absent, a rule keeps its sets only when its peers are unchanged.
   */
  readonly keep?: ReadonlySet<string>;
}

const NO_PREVIOUS: PreviousCompilation = { allowed: new Map() };

/** Returns a rule's comment and its protocol and port matches. Memoized per rule. */
const ruleFragments = memoize((rule: ResolvedRule) => ({
  comment: toNftComment(rule.ruleId),
  matches: { ip: protocolMatch(rule, "icmp"), ip6: protocolMatch(rule, "ipv6-icmp") },
  published: publishedMatches(rule),
}));

/**
 * Compiles inbound rules to one nft rule and one set per address family and peer kind (hosts or
 * prefixes). A rule with no peers allows nothing.
 */
export function compileInbound(
  inboundRules: readonly ResolvedRule[],
  { allowed: before, keep }: PreviousCompilation = NO_PREVIOUS,
): Inbound {
  const rules = new Sections(ALLOW_CHAIN);
  const publishedRules = new Sections(ALLOW_PUBLISHED_CHAIN);
  const addressSets: AddressSet[] = [];
  const allowed = new Map<string, CompiledRule>();
  const ruleIds = new Map<string, string>();
  let next = 0;
  for (const { number } of before.values()) next = Math.max(next, number + 1);
  for (const rule of inboundRules) {
    const { ruleId, peerCidrs: peers } = rule;
    const { comment, matches, published } = ruleFragments(rule);
    ruleIds.set(comment, ruleId);
    const known = before.get(ruleId);
    const goesOn = known !== undefined && (keep !== undefined || isSame(known.peers, peers));
    const number = goesOn ? known.number : next++;
    allowed.set(ruleId, { number, peers });
    rules.begin(number);
    publishedRules.begin(number);
    const cover = peerCover(peers, ruleId, known?.peers);
    for (const { key, family, type, interval } of KINDS) {
      const name = `r${number}_${key}`;
      const elements = cover[key];
      if (elements.length === 0 && keep?.has(name) !== true) continue;
      addressSets.push({ name, type, interval, elements });
      const line = (match: string) =>
        `${family} saddr @${name} ${match} counter accept comment "${comment}"`;
      rules.add(line(matches[family]));
      for (const match of published) publishedRules.add(line(match));
    }
  }
  return { chains: [...rules.chains, ...publishedRules.chains], addressSets, allowed, ruleIds };
}

function isSame(before: readonly string[], after: readonly string[]): boolean {
  return (
    before === after ||
    (before.length === after.length && before.every((text, index) => text === after[index]))
  );
}

/** Returns a rule's matches for published ports. ICMP has none, because it can't be published. */
function publishedMatches({ protocol, ports, ruleId }: ResolvedRule): readonly string[] {
  switch (protocol) {
    case Protocol.TCP:
      return dialledMatches("tcp", ports, ruleId);
    case Protocol.UDP:
      return dialledMatches("udp", ports, ruleId);
    default:
      return [];
  }
}

function protocolMatch(rule: ResolvedRule, icmp: "icmp" | "ipv6-icmp"): string {
  switch (rule.protocol) {
    case Protocol.TCP:
      return portMatch("tcp", rule.ports, rule.ruleId);
    case Protocol.UDP:
      return portMatch("udp", rule.ports, rule.ruleId);
    case Protocol.ICMP:
      return `meta l4proto ${L4[icmp]}`;
    default:
      throw inexpressible(`protocol ${rule.protocol} of rule "${rule.ruleId}" is not known`);
  }
}
