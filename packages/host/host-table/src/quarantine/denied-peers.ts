/** The peers that a policy's quarantine rules deny, merged so that a packet needs few lookups. */
import { hash } from "node:crypto";
import { type AddressSet, type Direction, type Family, peerCover } from "@ringwall/nftables";
import { matchOf, peerSet, type QuarantineRole, quarantineRole } from "@ringwall/rendered";
import {
  EnforcementMode,
  memoize,
  RuleAction,
  RuleDirection,
  type WorkloadPolicy,
} from "@ringwall/wire";
import { LOADED_SETS } from "../table/load-guard.ts";
import { SET_KINDS } from "../table/rule-chains.ts";

/** The peers of all quarantine rules that have one role and direction. */
export interface DeniedPeers {
  readonly role: QuarantineRole;
  readonly direction: Direction;
  /** Derived from the other fields. The sets are named after it, so they never change. */
  readonly name: string;
  readonly sets: readonly (AddressSet & { readonly family: Family })[];
}

const HASH_LENGTH = 16;

/** In evaluation order. Only the last kind spares connections to NATS, so it must not hide the others. */
export const DENIAL_KINDS = [
  { role: "self", direction: "outbound" },
  { role: "peer", direction: "outbound" },
  { role: "self", direction: "inbound" },
  { role: "peer", direction: "inbound" },
] as const;

/** The direction of a policy's rules, by its name. */
export const RULE_DIRECTIONS = {
  inbound: RuleDirection.INBOUND,
  outbound: RuleDirection.OUTBOUND,
} as const;

/** Returns what a policy's quarantines deny. It is empty unless the policy is enforced. */
export const deniedPeers = memoize((policy: WorkloadPolicy): readonly DeniedPeers[] => {
  if (policy.mode !== EnforcementMode.ENFORCED) return [];
  return DENIAL_KINDS.flatMap(({ role, direction }) => {
    const rules = policy.orderedRules
      .filter((rule) => rule.direction === RULE_DIRECTIONS[direction])
      .map(matchOf)
      .filter(({ ruleId }) => quarantineRole({ id: ruleId }) === role);
    if (rules.length === 0) return [];
    const peers = peerSet(rules.flatMap(({ peerCidrs }) => peerCidrs));
    const digest = hash("sha256", `${role} ${direction} ${peers.join()}`);
    const name = `quarantine_${digest.slice(0, HASH_LENGTH)}`;
    const cover = peerCover(peers, "quarantine");
    const sets = SET_KINDS.filter(({ key }) => cover[key].length > 0).map(({ key, ...kind }) => ({
      ...kind,
      name: `${name}_${key}`,
      elements: cover[key],
      action: RuleAction.DENY,
    }));
    return { role, direction, name, sets };
  });
});

/** Returns the callers that a workload denies if it is quarantined itself, and otherwise nothing. */
export function deniedCallers(denials: readonly DeniedPeers[]): readonly DeniedPeers[] {
  const inbound = denials.filter(({ direction }) => direction === "inbound");
  return inbound.some(({ role }) => role === "self") ? inbound : [];
}

/**
 * Returns the nft expression for the address of one end of a packet's connection. It has the same
 * value in both directions and on every hook, and names the real end whatever NAT does.
 */
export function connectionEnd(end: "caller" | "callee", family: Family): string {
  return `ct ${end === "caller" ? "original" : "reply"} ${family} saddr`;
}

/** Returns alternative matches for the packets of connections with one of the peers. */
export function deniedMatches({ direction, role, sets }: DeniedPeers, family: Family): string[] {
  const peer = connectionEnd(direction === "inbound" ? "caller" : "callee", family);
  return [
    // A workload's own quarantine denies prefixes, which a full load publishes late.
    ...(role === "self" ? [`${peer} != @${LOADED_SETS[family]}`] : []),
    ...sets.filter((set) => set.family === family).map(({ name }) => `${peer} @${name}`),
  ];
}

/** Matches a packet whose address in `field` is none of the peers. */
export function allowedMatch(
  denials: readonly DeniedPeers[],
  family: Family,
  field: string,
): string {
  const sets = denials.flatMap(({ sets }) => sets).filter((set) => set.family === family);
  return [
    `${field} @${LOADED_SETS[family]}`,
    ...sets.map(({ name }) => `${field} != @${name}`),
  ].join(" ");
}
