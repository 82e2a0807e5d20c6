import type { Direction } from "@ringwall/nftables";
import { inexpressible } from "@ringwall/nftables";
import { contentSets } from "@ringwall/rendered";
import { memoize, RuleDirection } from "@ringwall/wire";
import { type PolicyRule, policyRules } from "../../nftables/policy-rules.ts";
import type { GuestBody } from "../guest.ts";

/** A rule of a guest's body. */
export interface GuestRule {
  readonly rule: PolicyRule;
  readonly direction: Direction;
  /**
   * Identifies the rule's peers and its action. Rules with one key share their nftables sets. The
   * action is part of the key because it decides the order in which a set may change.
   */
  readonly setKey: string;
  /** The rule's direction and id. */
  readonly identity: string;
  /** Equal for rules that have the same identity, action, peers, protocol and ports. */
  readonly key: string;
}

/** Returns a body's rules by id, in evaluation order. Throws AgentError `policy-not-expressible`. */
export const guestRules = memoize(({ policy }: GuestBody): ReadonlyMap<string, GuestRule> => {
  const sets = contentSets(policy);
  return new Map(
    policyRules(policy).map((rule) => {
      const digest = sets.get(`rule ${rule.id}`)?.digest;
      if (digest === undefined) throw inexpressible(`rule "${rule.id}" has no peer set`);
      const direction = rule.direction === RuleDirection.OUTBOUND ? "outbound" : "inbound";
      const [setKey, identity] = [`${rule.action} ${digest}`, `${direction} ${rule.id}`];
      const key = JSON.stringify([identity, setKey, rule.matches]);
      return [rule.id, { rule, direction, setKey, identity, key }];
    }),
  );
});
