import { OperatorError } from "@ringwall/basics";
import {
  authoredRuleName,
  type FleetSnapshot,
  filterableFleet,
  isInScope,
  type LastCommit,
  matchesFilter,
  needsStatus,
  type Operator,
  parseFilter,
  readLastCommit,
  readRulesetSource,
  ruleDeadline,
  ruleText,
  withDeadline,
} from "@ringwall/client";
import { ownerText } from "@ringwall/declared/ledger";
import { formatSelector, matches } from "@ringwall/labels";
import {
  authoredRules,
  DEFAULT_PRIORITY,
  expiringRulesOf,
  findQuarantines,
  pathOf,
  type RulesetSpec,
} from "@ringwall/policy";
import type {
  RulesetAnswer,
  RulesetQueries,
  RulesetRow,
  RulesetsAnswer,
} from "../../shared/rulesets.ts";
import { DataUnavailableError } from "../cached-value.ts";
import type { FleetView } from "../fleet-view.ts";
import { readOwners } from "./owners.ts";

const ROWS_SHOWN = 200;
const MEMBERS_SHOWN = 200;
const TIERS = ["admin", undefined, "baseline", "default"];

/**
 * Lists the rulesets whose name contains `filter`, or that apply to a workload which it matches.
 * Throws OperatorError and DataUnavailableError.
 */
export function rulesetsAnswer(fleetView: FleetView, filter: string): RulesetsAnswer | undefined {
  const fleet = fleetView.ruled;
  if (fleet === undefined) return undefined;
  const wanted = filter.trim().toLowerCase();
  const { rulesets } = fleet.configuration;
  const named = rulesets.filter(({ name }) => name.includes(wanted));
  // The name of a cluster's ruleset has a colon, which no valid filter has outside an address.
  const isNameOnly = wanted === "" || (named.length > 0 && wanted.includes(":"));
  const labelSets = isNameOnly ? [] : labelSetsOf(fleetView, fleet, filter);
  const matching = rulesets
    .filter(
      ({ name, scope }) => name.includes(wanted) || labelSets.some((each) => matches(scope, each)),
    )
    .sort(compareRulesets);
  return {
    rows: matching.slice(0, ROWS_SHOWN).map((each) => rowOf(fleet, each)),
    total: matching.length,
  };
}

/** Returns the distinct label sets of the workloads that match a filter. */
function labelSetsOf(fleetView: FleetView, fleet: FleetSnapshot, text: string) {
  const workloads = filterableFleet(fleet, [...fleetView.model.statuses.values()]);
  const filter = parseFilter(text, workloads);
  if (needsStatus(filter) && !fleetView.areStatesKnown) {
    const message = "this filter needs the agents' states";
    throw new DataUnavailableError({ kind: "unavailable", message, hint: "" });
  }
  const matching = workloads.filter((each) => matchesFilter(filter, each));
  return [...new Map(matching.map(({ labels }) => [JSON.stringify(labels), labels])).values()];
}

function compareRulesets(a: RulesetSpec, b: RulesetSpec): number {
  return (
    TIERS.indexOf(a.tier) - TIERS.indexOf(b.tier) ||
    (a.priority ?? DEFAULT_PRIORITY) - (b.priority ?? DEFAULT_PRIORITY) ||
    (a.name < b.name ? -1 : 1)
  );
}

function rowOf({ workloads }: FleetSnapshot, ruleset: RulesetSpec): RulesetRow {
  const { name, description = "", tier = "ordinary", enabled, scope, rules, outbound } = ruleset;
  return {
    name,
    description,
    tier,
    isEnabled: enabled !== false,
    scope: formatSelector(scope),
    workloads: workloads.filter((each) => isInScope(ruleset, each)).length,
    inbound: rules?.length,
    outbound: outbound?.length,
    deadlines: expiringRulesOf(ruleset).map((each) =>
      withDeadline(authoredRuleName(each), ruleDeadline(each.rule)),
    ),
  };
}

/** Throws OperatorError if there is no such ruleset. */
export function rulesetAnswer(
  fleetView: FleetView,
  { name, rule }: RulesetQueries["ruleset"]["ask"],
): RulesetAnswer | undefined {
  const fleet = fleetView.ruled;
  if (fleet === undefined) return undefined;
  const ruleset = findRuleset(fleet, name);
  const asked = authoredRules(ruleset).find((each) => authoredRuleName(each) === rule);
  const quarantine = findQuarantines(fleet.configuration).find(({ rulesets }) =>
    rulesets.some((each) => each.name === name),
  );
  return {
    ...rowOf(fleet, ruleset),
    members: (fleetView.members ?? [])
      .filter(({ effective }) => effective && isInScope(ruleset, effective))
      .slice(0, MEMBERS_SHOWN)
      .map(({ id, mode }) => ({ id, mode })),
    ruleText: asked && ruleText(ruleset, asked.list, asked.position),
    quarantined: quarantine?.workload ?? "",
  };
}

/** Reads a ruleset's text and owner. Throws OperatorError. */
export async function rulesetSourceAnswer(
  operator: Operator,
  { ruled }: FleetView,
  name: string,
): Promise<RulesetQueries["rulesetSource"]["answer"] | undefined> {
  if (ruled === undefined) return undefined;
  const spec = findRuleset(ruled, name);
  const source = await readRulesetSource(operator, ruled.tree, spec);
  const { head } = ruled.tree;
  if (head === undefined || source.path === undefined) return source;
  // The text is shown also if the store has lost a ledger.
  const owners = await readOwners(operator, head).catch(() => undefined);
  const path = pathOf({ kind: "Ruleset", spec });
  return { ...source, owner: owners ? ownerText(owners.ownerOf(path)) : "unknown" };
}

/** Finds the commit that last changed a ruleset. Throws OperatorError. */
export async function lastCommitAnswer(
  operator: Operator,
  { ruled }: FleetView,
  name: string,
): Promise<LastCommit | undefined> {
  return ruled && readLastCommit(operator, ruled.tree, findRuleset(ruled, name).name);
}

function findRuleset({ configuration }: FleetSnapshot, name: string): RulesetSpec {
  const ruleset = configuration.rulesets.find((each) => each.name === name);
  if (ruleset !== undefined) return ruleset;
  throw new OperatorError("refused", `there is no ruleset "${name}"`, {
    hint: "a commit may have deleted it; the Changes screen lists the commits",
  });
}
