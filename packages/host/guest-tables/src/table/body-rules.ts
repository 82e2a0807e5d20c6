import { type PolicyRule, toPolicyRule } from "@ringwall/host-table";
import type { Direction } from "@ringwall/nftables";
import { type BodyRule, bodyRule, bodyRules, contentSet } from "@ringwall/rendered";
import { memoize, RuleAction, RuleDirection } from "@ringwall/wire";
import type { GuestBody } from "../guest-body.ts";

/** A rule of a guest's body. */
export interface GuestRule {
  readonly rule: PolicyRule;
  readonly direction: Direction;
  /**
   * Identifies the rule's peers and its action. Rules with one key share their nftables sets. The
   * action is part of the key because it decides the order in which a set may change. So is the
   * tier of a pass rule.
   */
  readonly setKey: string;
  /** The rule's direction and id. */
  readonly identity: string;
  /** Equal for rules that have the same identity, action, peers, domains, protocol, ports and deadline. */
  readonly key: string;
}

/** What becomes of each rule of a table, changed or not. */
export type RuleMoves = ReadonlyMap<GuestRule, GuestRule>;

/** Bodies share the objects of equal rules. */
const toGuestRule = memoize((source: BodyRule): GuestRule => {
  const rule = toPolicyRule(source);
  const { digest } = contentSet(rule.peers, "peers");
  const direction = rule.direction === RuleDirection.OUTBOUND ? "outbound" : "inbound";
  const tier = rule.action === RuleAction.PASS ? rule.tier : "";
  const [setKey, identity] = [`${rule.action} ${tier} ${digest}`, `${direction} ${rule.id}`];
  const key = JSON.stringify([identity, setKey, rule.matches, rule.domains, rule.expiresUnixS]);
  return { rule, direction, setKey, identity, key };
});

/** Returns a body's rules by id, in evaluation order. Throws AgentError `policy-not-expressible`. */
export const guestRules = memoize(
  ({ policy }: GuestBody): ReadonlyMap<string, GuestRule> =>
    new Map(bodyRules(policy).map((rule) => [rule.id, toGuestRule(rule)])),
);

/** Like `guestRules`, in the order of the policy's lists, which takes no sorting. */
export const listedRules = memoize(({ policy }: GuestBody): readonly GuestRule[] => {
  const rules: GuestRule[] = [];
  for (const entry of [...policy.inboundRules, ...policy.orderedRules]) {
    const rule = bodyRule(entry);
    if (rule !== undefined) rules.push(toGuestRule(rule));
  }
  return rules;
});
