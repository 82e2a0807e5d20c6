import { OperatorError } from "@ringwall/basics";
import type { FlowRule, ObservedFlow } from "@ringwall/client";
import { closingText, count, flowRowKey, suggestForFlows } from "@ringwall/client";
import { POOL_REASON, POOL_REMEDY, rulesetText } from "@ringwall/policy";
import type { FlowQueries, FlowRuleAnswer } from "../../shared/flows.ts";
import { type FlowSources, readFlowFilter, tableRows } from "./flow-list.ts";

const NOT_RECORDED = "This flow is not among the recorded flows that match the filters.";
const IN_POOL = `The other end was a container that is not a workload, and ${POOL_REASON}. ${POOL_REMEDY}`;
const REASONS: Readonly<Record<Exclude<FlowRule["kind"], "rule">, string>> = {
  denied:
    "A deny rule in the admin tier decides this flow, so no ordinary allow rule would help. Change that rule, or put an exception before it.",
  "already-allowed":
    "The current rules allow this flow. Its host has not reported the new verdict yet.",
  "no-labels": "The workload has no labels that a ruleset could select it by. Label it first.",
  "workload-prefix":
    "Only a prefix was recorded, and a rule for it would admit all workloads in it. Write the rule by hand.",
  "other-protocol": "The host reported an invalid IP protocol number, which no rule can name.",
  temporary:
    "A rule with a deadline allowed this flow. To make that access permanent, write the rule by hand.",
  "ephemeral-port": "The port was temporary. Allow its port range instead.",
  "not-recorded": NOT_RECORDED,
};

/**
 * Returns the narrowest ruleset that would allow a row's flows, or undefined while loading. Throws
 * OperatorError, DataUnavailableError and FleetTooLargeError.
 */
export function flowRuleAnswer(
  sources: FlowSources,
  ask: FlowQueries["flowRule"]["ask"],
): FlowRuleAnswer | undefined {
  const filter = readFlowFilter(ask);
  const loaded = filter.selection && sources.flows.read(filter.selection);
  const fleet = sources.fleetView.ruled;
  if (loaded === undefined || fleet === undefined) return undefined;
  const [workload = ""] = ask.row.split(" ");
  if (!loaded.isComplete && !loaded.workloads.includes(workload)) return undefined;
  const isWanted = (flow: ObservedFlow) =>
    filter.isWanted(flow) && `${workload} ${flowRowKey(flow)}` === ask.row;
  const [row] = tableRows(sources, loaded, workload, isWanted);
  if (row === undefined) throw new OperatorError("refused", NOT_RECORDED);
  const key = JSON.stringify([sources.fleetView.rulesStamp, loaded.span, ask]);
  const rule = sources.fleetView.cached("flow-rule", key, () =>
    suggestForFlows(fleet, loaded, workload, isWanted),
  );
  if (rule === undefined) return { row, yaml: "", summary: IN_POOL, warning: "" };
  if (rule.kind !== "rule") return { row, yaml: "", summary: REASONS[rule.kind], warning: "" };
  const opened = rule.suggestion.pairs.reduce((sum, each) => sum + each.opened, 0);
  const { direction } = loaded.table;
  return {
    row,
    yaml: rulesetText(rule.suggestion.rulesets),
    summary: `This is the narrowest ${direction} rule that labels can express. It opens ${row.port} for ${count(opened, "pair")} of source and destination.`,
    warning: rule.closes.length === 0 ? "" : closingText(direction, rule.closes),
  };
}
