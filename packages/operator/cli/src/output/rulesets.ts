import { authoredRuleName, ruleDeadline, withDeadline } from "@ringwall/client";
import { formatSelector } from "@ringwall/labels";
import {
  authoredRules,
  DEFAULT_PRIORITY,
  type EntrySpec,
  emptyListKey,
  type RuleList,
  type RulesetSpec,
} from "@ringwall/policy";
import type { Out } from "./out.ts";
import type { Column } from "./table.ts";

/** Formats an entry as `tcp/80,443`, `icmp/echo-request` or `gre`. */
export function entryText(entry: EntrySpec): string {
  const { protocol, ports = [], types = [] } = entry;
  if (emptyListKey(entry) !== undefined) return `${protocol}/[]`;
  const details = [...ports, ...types];
  return details.length === 0 ? protocol : `${protocol}/${details.join(",")}`;
}

/** True unless the ruleset has only ordinary inbound rules, whose order does not matter. */
export function needsOrder({ tier, outbound }: RulesetSpec): boolean {
  return tier !== undefined || outbound !== undefined;
}

const TIER_RANKS = { admin: 0, ordinary: 1, baseline: 2, default: 3 };

interface Row {
  readonly spec: RulesetSpec;
  readonly list: RuleList;
  readonly isFirst: boolean;
}

/** Formats rulesets in evaluation order, with a row for each direction that a ruleset has. */
export function rulesetLines(
  out: Out,
  specs: readonly RulesetSpec[],
  places: readonly Column<RulesetSpec>[],
): string[] {
  const rank = ({ tier }: RulesetSpec) => TIER_RANKS[tier ?? "ordinary"];
  const priority = (spec: RulesetSpec) => spec.priority ?? DEFAULT_PRIORITY;
  const rows = specs
    .toSorted((a, b) => rank(a) - rank(b) || priority(a) - priority(b))
    .flatMap((spec) =>
      (["rules", "outbound"] as const)
        .filter((list) => spec[list] !== undefined)
        .map((list, at): Row => ({ spec, list, isFirst: at === 0 })),
    );
  const once = (cell: (spec: RulesetSpec) => string) => (row: Row) =>
    row.isFirst ? cell(row.spec) : "";
  const name = (spec: RulesetSpec) => `${spec.name}${spec.enabled === false ? " (disabled)" : ""}`;
  const tier = (spec: RulesetSpec) => (spec.tier ? `${spec.tier} ${priority(spec)}` : "ordinary");
  return out.table<Row>(
    [
      { title: "RULESET", cell: once(name), flexible: true },
      { title: "TIER", cell: once(tier) },
      { title: "SCOPE", cell: once(({ scope }) => formatSelector(scope)), flexible: true },
      { title: "RULES", cell: rulesText, flexible: true, whole: true },
      ...places.map(({ title, cell }) => ({ title, cell: once(cell) })),
    ],
    rows,
  );
}

function rulesText({ spec, list }: Row): string {
  const rules = authoredRules(spec)
    .filter((authored) => authored.list === list)
    .map((authored) => {
      const { action = "allow", enabled } = authored.rule;
      const verb = spec.tier === undefined ? "" : `${action === "deny" ? "DENY" : action} `;
      const name = `${verb}${authoredRuleName(authored)}${enabled === false ? " (disabled)" : ""}`;
      return withDeadline(name, ruleDeadline(authored.rule));
    });
  const empty = spec.tier === undefined ? "allows nothing" : "no rules";
  return `${list === "rules" ? "in" : "out"}: ${rules.join(", ") || empty}`;
}
