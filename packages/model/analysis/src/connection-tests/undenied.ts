import { denialAt, type MaskedSender, rulesForSender, rulesUpToDenials } from "@ringwall/policy";
import { distinctPortRanges } from "@ringwall/rendered/decide";
import { RuleDirection, RuleTier } from "@ringwall/wire";
import { exemptionListOf } from "../connections/exemption-rules.ts";
import { type Grant, intersectGrants } from "../connections/grants.ts";
import type { RuleSide } from "../connections/rule-side.ts";

/** Returns the part of `grants` that a profile's denials leave to a masqueraded guest. */
export type Undenied = (
  grants: readonly Grant[],
  profile: number,
  tiers?: "admin",
) => readonly Grant[];

export function undeniedTo(side: RuleSide, sender: MaskedSender | undefined): Undenied {
  return (grants, profile, tiers) => {
    if (sender === undefined) return grants;
    const rules = rulesUpToDenials(
      side
        .rulesOf(profile, RuleDirection.INBOUND)
        .filter((rule) => !exemptionListOf(rule) && (!tiers || rule.tier === RuleTier.ADMIN)),
    );
    if (rules.length === 0) return grants;
    const left = ([4, 6] as const).flatMap((version) => {
      const matching = rulesForSender(rules, sender, version, side.rules.addressGroups);
      const peers = side.classes.inFamily(version);
      return side.traffic.flatMap((whole) =>
        distinctPortRanges(matching, whole.protocol)
          .filter(({ start }) => denialAt(matching, whole.protocol, start) === undefined)
          .map((span) => ({ ...whole, ...span, peers })),
      );
    });
    return intersectGrants(grants, left);
  };
}
