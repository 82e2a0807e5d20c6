import { Protocol, type ResolvedRule } from "@ringwall/wire";
import { commentOf } from "./comment.ts";
import { inexpressible } from "./inexpressible.ts";
import { L4 } from "./l4-protocol.ts";
import { madeOnce } from "./made-once.ts";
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

/** What the allow rules compile to. */
export interface Inbound {
  /** For the host's own ports, and for those that it publishes for others. */
  readonly chains: readonly Chain[];
  readonly addressSets: readonly AddressSet[];
  /** By rule id. */
  readonly allowed: ReadonlyMap<string, CompiledRule>;
  /** Rule id of each comment. */
  readonly ruleIds: ReadonlyMap<string, string>;
}

/** What was compiled before, so that rules that go on keep the names of their sets. */
export interface Former {
  readonly allowed: ReadonlyMap<string, CompiledRule>;
  /**
   * Sets that stay although they are empty, so that peers can leave and return without a new frame.
   * Without it only a rule with the very same peers goes on.
   */
  readonly keep?: ReadonlySet<string>;
}

const NOTHING: Former = { allowed: new Map() };

/** What the lines of a rule say beside the names of its sets. */
const textsOf = madeOnce((rule: ResolvedRule) => ({
  comment: commentOf(rule.ruleId),
  matches: { ip: protocolMatch(rule, "icmp"), ip6: protocolMatch(rule, "ipv6-icmp") },
  published: publishedMatches(rule),
}));

/**
 * One nft rule and one set for each family and kind of peer that a rule has. A rule with no peers
 * allows nothing.
 */
export function compileInbound(
  inboundRules: readonly ResolvedRule[],
  { allowed: before, keep }: Former = NOTHING,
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
    const { comment, matches, published } = textsOf(rule);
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

/** Nobody publishes ICMP. */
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
