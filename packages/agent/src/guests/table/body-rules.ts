import type { Direction } from "@ringwall/nftables";
import { inexpressible } from "@ringwall/nftables";
import { memoize, RuleDirection, toHex } from "@ringwall/wire";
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
export const bodyRules = memoize(
  ({ manifest, policy }: GuestBody): ReadonlyMap<string, GuestRule> => {
    const listed = [
      ...manifest.rules,
      ...manifest.orderedRules.flatMap(({ match }) => match ?? []),
    ];
    const digests = new Map(listed.map(({ id, peers }) => [id, toHex(peers)]));
    return new Map(
      policyRules(policy).map((rule) => {
        const digest = digests.get(rule.id);
        if (digest === undefined) throw inexpressible(`rule "${rule.id}" is not in the manifest`);
        const direction = rule.direction === RuleDirection.OUTBOUND ? "outbound" : "inbound";
        const [setKey, identity] = [`${rule.action} ${digest}`, `${direction} ${rule.id}`];
        const key = JSON.stringify([identity, setKey, rule.matches]);
        return [rule.id, { rule, direction, setKey, identity, key }];
      }),
    );
  },
);
