import {
  memoize,
  type NamedRule,
  type OrderedRule,
  type OutboundRoute,
  type ResolvedRule,
  type WorkloadPolicy,
} from "@ringwall/wire";
import type { Canonical, SetKind } from "../brand.ts";
import { canonicalOrderedRule, canonicalRoute, canonicalRule } from "../canonical.ts";
import { type ContentSet, contentSet } from "../content.ts";
import { RenderedError } from "../errors.ts";
import { matchOf } from "../ordered-rule.ts";

/** Separates a policy's rules and routes from their sets, and joins them again. */

/** An entry of one of a policy's three lists. */
export type Entry = ResolvedRule | OrderedRule | OutboundRoute;

/** An entry, apart from its sets. */
export interface Part {
  /** Equal for two versions of one rule or route. */
  readonly role: string;
  /** The entry without its peers or endpoints. */
  readonly rule: NamedRule["rule"];
  /** Equal for equal `rule`s. */
  readonly shape: string;
  readonly sets: readonly ContentSet[];
  /** Equal for equal entries. */
  readonly key: string;
}

/** Returns the parts of a canonical policy. */
export const partsOf: (policy: WorkloadPolicy) => readonly Part[] = memoize(
  ({ inboundRules, orderedRules, outboundRoutes }: WorkloadPolicy) =>
    [...inboundRules, ...orderedRules, ...outboundRoutes].map(partOf),
);

const partOf = memoize((entry: Entry): Part => {
  const { role, rule, sets } = separate(entry);
  const shape = JSON.stringify(rule);
  return { role, rule, sets, shape, key: sets.map(({ digest }) => digest).join() + shape };
});

function separate(entry: Entry): Pick<Part, "role" | "rule" | "sets"> {
  if ("splits" in entry) {
    const splits = entry.splits.map((split) => ({ ...split, endpoints: [] }));
    return {
      role: `route ${entry.outbound}`,
      rule: { case: "route", value: { ...entry, splits } },
      sets: entry.splits.map(({ endpoints }) => contentSet(endpoints, "endpoints")),
    };
  }
  const whole = "ruleId" in entry ? entry : matchOf(entry);
  const match = { ...whole, peerCidrs: [] };
  return {
    role: `rule ${match.ruleId}`,
    rule:
      "ruleId" in entry
        ? { case: "inbound", value: match }
        : { case: "ordered", value: { ...entry, match } },
    sets: [contentSet(whole.peerCidrs, "peers")],
  };
}

/**
 * Returns the canonical entry that a named rule makes with its sets.
 *
 * @throws RenderedError `malformed-policy`
 */
export function joinEntry({ name, rule }: NamedRule, sets: readonly ContentSet[]): Entry {
  const members = (at: number, kind: SetKind): Canonical<string[]> => {
    if (sets[at]?.kind === kind) return sets[at].members;
    throw new RenderedError("malformed-policy", `rule "${name}" names no set of ${kind}`);
  };
  switch (rule.case) {
    case "inbound":
      return canonicalRule({ ...rule.value, peerCidrs: members(0, "peers") });
    case "ordered": {
      const match = { ...matchOf(rule.value), peerCidrs: members(0, "peers") };
      return canonicalOrderedRule({ ...rule.value, match });
    }
    case "route": {
      const splits = rule.value.splits.map((split, at) => ({
        ...split,
        endpoints: members(at, "endpoints"),
      }));
      return canonicalRoute({ ...rule.value, splits });
    }
    default:
      throw new RenderedError("malformed-policy", `rule "${name}" is of an unknown kind`);
  }
}
