/** The answer to a question without a port: what gets through, and what becomes of the rest. */

import { ruleTitle } from "@ringwall/analysis";
import { formatTargets } from "@ringwall/policy";
import { formatIdList } from "../text/id-list.ts";
import type { PortClass } from "./port-classes.ts";
import type { GroupVerdict, VerdictGroup } from "./verdict-groups.ts";

/** Traffic that passes, or may, for one reason. */
export interface OpenRow {
  readonly verdict: GroupVerdict;
  readonly ports: string;
  readonly sources: readonly string[];
  readonly destinations: readonly string[];
  /** The first of both in words, such as `web-1, web-2 → api-1`. */
  readonly ends: string;
  /** The rules that allow it, or else why it is not blocked. */
  readonly why: string;
}

/** Every port and protocol between two ends. */
export interface OpenPorts {
  /** What the rules allow comes first. */
  readonly rows: readonly OpenRow[];
  /** Says what happens to all other traffic. */
  readonly rest: string;
  /** Why traffic that is denied may pass all the same. */
  readonly gaps: readonly string[];
}

const isBlocked = ({ verdict }: VerdictGroup) => verdict === "denied" || verdict === "cut-off";
const isOnlyByMode = ({ example }: VerdictGroup) => example?.by === "mode";

/** Merges the groups of all classes. */
export function openPorts(
  groups: readonly VerdictGroup[],
  classes: readonly PortClass[],
): OpenPorts {
  const rangesOf = new Map(classes.map(({ text, ranges }) => [text, ranges]));
  const isRest = (group: VerdictGroup) => isBlocked(group) || isOnlyByMode(group);
  const alike = Map.groupBy(groups.filter((group) => !isRest(group)).toReversed(), (group) =>
    JSON.stringify([group.verdict, group.sources, group.destinations, whyOf(group)]),
  );
  const rows = [...alike.values()].flatMap((same) =>
    same.slice(0, 1).map((first): OpenRow => {
      const { verdict, sources, destinations } = first;
      const ports = formatTargets(same.flatMap(({ target }) => rangesOf.get(target) ?? []));
      const ends = `${formatIdList(sources)} → ${formatIdList(destinations)}`;
      return { verdict, ports, sources, destinations, ends, why: whyOf(first) };
    }),
  );
  const rest = groups.filter(isRest);
  const gaps = rest.flatMap(({ example }) => example?.gaps.map(({ message }) => message) ?? []);
  const denying = rest.flatMap(({ example }) => {
    const rule = example?.deniedBy?.rule;
    return rule?.action === "deny" ? ruleTitle(rule) : [];
  });
  const named = denying.length === 0 ? "" : `; see ${formatIdList([...new Set(denying)])}`;
  return { rows, rest: restText(rest, rows.length > 0) + named, gaps: [...new Set(gaps)] };
}

function whyOf({ example, problem = "" }: VerdictGroup): string {
  if (example === undefined) return problem;
  const { by, rules, outbound, notes, reason, onlyTypes } = example;
  if (by !== "rule") return notes.join("; ") || reason;
  const titles = [...(outbound?.rules ?? []), ...rules].map(ruleTitle);
  return [
    [...new Set(titles)].join(", ") || "no rule restricts it",
    ...(onlyTypes ? [onlyTypes] : []),
    ...notes,
  ].join("; ");
}

function restText(rest: readonly VerdictGroup[], hasRows: boolean): string {
  if (rest.length === 0) return "nothing is blocked";
  if (rest.every(isBlocked)) return `${hasRows ? "everything else" : "everything"} is denied`;
  const ruled = `the rules allow nothing${hasRows ? " else" : ""}`;
  return rest.some(isBlocked)
    ? `${ruled}, but some of the rest passes, because an end that denies it is not enforced`
    : `${ruled}, but the rest passes, because the end that denies it is not enforced`;
}
