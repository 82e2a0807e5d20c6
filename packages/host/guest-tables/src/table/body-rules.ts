import { type PolicyRule, policyRules } from "@ringwall/host-table";
import type { Direction } from "@ringwall/nftables";
import { inexpressible } from "@ringwall/nftables";
import { contentSets } from "@ringwall/rendered";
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
  /** Equal for rules that have the same identity, action, peers, domains, protocol and ports. */
  readonly key: string;
}

/** One body's rule, before and after a change of its peers. */
export interface RuleChange {
  readonly from: GuestRule;
  readonly to: GuestRule;
}

/** Bodies share the objects of equal rules. */
const knownRules = new WeakMap<PolicyRule, GuestRule>();

/** Returns a body's rules by id, in evaluation order. Throws AgentError `policy-not-expressible`. */
export const guestRules = memoize(({ policy }: GuestBody): ReadonlyMap<string, GuestRule> => {
  let sets: ReturnType<typeof contentSets> | undefined;
  const create = (rule: PolicyRule): GuestRule => {
    sets ??= contentSets(policy);
    const digest = sets.get(`rule ${rule.id}`)?.digest;
    if (digest === undefined) throw inexpressible(`rule "${rule.id}" has no peer set`);
    const direction = rule.direction === RuleDirection.OUTBOUND ? "outbound" : "inbound";
    const tier = rule.action === RuleAction.PASS ? rule.tier : "";
    const [setKey, identity] = [`${rule.action} ${tier} ${digest}`, `${direction} ${rule.id}`];
    const key = JSON.stringify([identity, setKey, rule.matches, rule.domains]);
    const created: GuestRule = { rule, direction, setKey, identity, key };
    knownRules.set(rule, created);
    return created;
  };
  return new Map(
    policyRules(policy).map((rule) => [rule.id, knownRules.get(rule) ?? create(rule)]),
  );
});
