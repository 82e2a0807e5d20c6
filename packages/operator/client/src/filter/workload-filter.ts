import { OperatorError } from "@ringwall/basics";
import {
  EVERY_WORKLOAD,
  LabelsError,
  matches,
  parseBoundedSelector,
  parseWildcardSelector,
  type SelectorSpec,
  selectorSizeProblem,
} from "@ringwall/labels";
import { shownState } from "../fleet/stopped.ts";
import {
  type FilterableWorkload,
  type FilterWord,
  matchesWord,
  parseWord,
  splitTerms,
} from "./filter-terms.ts";

/** A term without `=`, such as `stg`, `!10.0.0.0/8` or `web-1|db-1`. */
export interface FilterTerm {
  /** The term as typed. */
  readonly text: string;
  readonly isNegated: boolean;
  /** Alternatives. */
  readonly words: readonly FilterWord[];
  /** Set for `!KEY` if some workload has a label with that key. The words then do not apply. */
  readonly absentLabel?: string;
}

/** A parsed filter. All of its conditions must match. */
export interface WorkloadFilter {
  /** The terms with `=`, as typed. */
  readonly selector: SelectorSpec;
  readonly terms: readonly FilterTerm[];
  /** Those of `node` and `agent` that are label keys in this fleet, and so name no field. */
  readonly shadowed: readonly string[];
}

/** The workloads whose ids and label keys give a filter's words their meaning. */
export type FilterScope = readonly Pick<FilterableWorkload, "id" | "labels">[];

/** The keys that name a field of a workload, unless they name a label. */
export const FIELDS: readonly string[] = ["state", "mode", "node", "agent"];

const HINT = "write a filter such as 'app=web|api state=DEGRADED 10.0.0.0/8'; all terms must match";

/**
 * Parses a filter such as `role=web|api state=DEGRADED 10.0.0.0/8 !stg`. Blank text matches every
 * workload. Only commands that read may use a filter: a change selects with `readSelector`.
 *
 * - `key=a|b` and `key!=a` test a label, or else `state`, `mode`, `node` or `agent`.
 * - An address, prefix or range matches the workloads that have such an address.
 * - A word matches part of an id, or the whole name of a workload's node. With `areIdsExact`, the
 *   whole id of a workload in `fleet` matches only that workload.
 * - `!` negates a word or an address. Before a label key of `fleet`, it means "has no such label".
 *
 * Throws OperatorError `usage`. Whether a text is valid does not depend on `fleet`.
 */
export function parseFilter(
  text: string,
  fleet: FilterScope,
  { areIdsExact = false } = {},
): WorkloadFilter {
  const all = splitTerms(text);
  const selector = parseSelectorTerms(all.filter((term) => term.includes("=")));
  const isId = (wanted: string) => areIdsExact && fleet.some(({ id }) => id === wanted);
  const isKey = (key: string) => fleet.some(({ labels }) => Object.hasOwn(labels, key));
  const terms = all
    .filter((term) => !term.includes("="))
    .map((term): FilterTerm => {
      const isNegated = term.startsWith("!");
      const rest = isNegated ? term.slice(1) : term;
      const words = rest.split("|");
      if (words.includes("")) {
        throw new OperatorError("usage", `"${term}" lacks a word or an address`, { hint: HINT });
      }
      return {
        text: term,
        isNegated,
        words: words.map((word) => parseWord(word, isId)),
        ...(isNegated && isKey(rest) && { absentLabel: rest }),
      };
    });
  const shadowed = ["node", "agent"].filter((key) => testsKey({ selector }, key) && isKey(key));
  return { selector, terms, shadowed };
}

function parseSelectorTerms(terms: readonly string[]): SelectorSpec {
  try {
    if (!terms.every((term) => term.includes("!="))) return parseBoundedSelector(terms.join(" "));
    // A selector needs a positive term. A filter only reads, so it does not.
    const { "*": _wildcard, ...selector } = parseWildcardSelector(["*", ...terms].join(" "));
    const problem = selectorSizeProblem(selector);
    if (problem !== undefined) throw new OperatorError("usage", problem, { hint: HINT });
    return selector;
  } catch (error) {
    if (!(error instanceof LabelsError)) throw error;
    throw new OperatorError("usage", error.message, { hint: HINT, reason: error.reason });
  }
}

/** True if the filter has a term with this key before `=` or `!=`. */
export function testsKey({ selector }: Pick<WorkloadFilter, "selector">, key: string): boolean {
  return Object.keys(selector).some((each) => keyOf(each) === key);
}

/** Returns a key of a `SelectorSpec` without its operator. */
export function keyOf(specKey: string): string {
  return specKey.replace(/[!?]$/, "");
}

/** True if the filter tests what agents report, so that it needs their statuses. */
export function needsStatus(filter: WorkloadFilter): boolean {
  return ["state", "agent"].some((key) => testsKey(filter, key) && !filter.shadowed.includes(key));
}

/** True if a workload matches the filter. Its label named `state` or `mode` shadows that field. */
export function matchesFilter(filter: WorkloadFilter, workload: FilterableWorkload): boolean {
  return (
    filter.terms.every((term) => matchesTerm(term, workload)) && matchesSelector(filter, workload)
  );
}

function matchesTerm(term: FilterTerm, workload: FilterableWorkload): boolean {
  if (term.absentLabel !== undefined) return !Object.hasOwn(workload.labels, term.absentLabel);
  return term.words.some((word) => matchesWord(word, workload)) !== term.isNegated;
}

function matchesSelector(
  { selector, shadowed }: WorkloadFilter,
  { labels, mode, state, stopped, node, agentVersion }: FilterableWorkload,
): boolean {
  if (Object.keys(selector).length === 0) return true;
  const typedStates = [...(selector.state ?? []), ...(selector["state!"] ?? [])];
  // States are upper case, but may be typed in any case.
  const asTyped = (name: string) => typedStates.find((each) => each.toUpperCase() === name);
  // The wildcard lets the terms match even if all of them are negated.
  return matches(
    { ...EVERY_WORKLOAD, ...selector },
    {
      ...(mode && { mode }),
      ...(state && { state: asTyped(shownState({ state, stopped })) ?? asTyped(state) ?? state }),
      ...(node && !shadowed.includes("node") && { node: nodeAsTyped(selector, node) }),
      ...(agentVersion && !shadowed.includes("agent") && { agent: agentVersion }),
      ...labels,
    },
  );
}

/** Lets `node=n1.lan` match the node whose id is `n1__lan`. */
function nodeAsTyped(selector: SelectorSpec, node: string): string {
  const typed = [...(selector.node ?? []), ...(selector["node!"] ?? [])];
  return typed.find((name) => name.replaceAll(".", "__") === node) ?? node;
}

/** Returns the workloads of a whole fleet that match a filter. Throws OperatorError `usage`. */
export function filterWorkloads<Each extends FilterableWorkload>(
  fleet: readonly Each[],
  text: string,
): Each[] {
  const filter = parseFilter(text, fleet);
  return fleet.filter((workload) => matchesFilter(filter, workload));
}
