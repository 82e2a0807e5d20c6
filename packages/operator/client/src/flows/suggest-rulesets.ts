/** Rulesets that would allow recorded flows. */
import {
  type FleetModel,
  type FlowRule,
  narrowedFallbacks,
  type ObservedFlow,
  onlyFallbacks,
  ruleForFlow,
  type Suggestion,
  type SuggestionRequest,
  suggestRules,
} from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import { ContainerPools } from "@ringwall/policy";
import { withSizeLimitError } from "../change/connection-effect.ts";
import { assumedExemptions, groupByPorts, type LockOut } from "../change/lock-outs.ts";
import { type FleetSnapshot, readFleet, readFleetModel } from "../fleet/fleet.ts";
import type { Operator } from "../operator.ts";
import { readSelector } from "../text/read-selector.ts";
import { type ContainerFlow, splitContainerFlows } from "./container-flows.ts";
import { flowTableOf, type LoadedFlows } from "./flow-download.ts";
import { listFlows } from "./flows.ts";

/** What to write rules for. */
export interface SuggestionQuery {
  readonly selector: string;
  readonly sinceMs: number;
  readonly nowMs: number;
  readonly groupBy?: readonly string[] | undefined;
  /** For rulesets, outbound rules. For NetworkPolicies, only egress. */
  readonly outbound: boolean;
}

/** A suggestion with all the flows that got no rule. */
export type WithLeftOut<Result extends { readonly omitted: readonly unknown[] }> = Omit<
  Result,
  "omitted"
> & {
  readonly omitted: readonly (Result["omitted"][number] | ContainerFlow)[];
};

/** A query together with its fleet. */
export type FleetRequest = Omit<SuggestionRequest, "table"> & { readonly pools: ContainerPools };

/** Rulesets for the recorded flows, and what to know before applying them. */
export interface RulesetSuggestion extends WithLeftOut<Suggestion> {
  /** The number of workloads whose flow data has gaps. */
  readonly gaps: number;
  /** The fallback ports that the rulesets list, and so close to all other sources. */
  readonly endsFallback: readonly LockOut[];
}

/** Suggests rulesets. Throws OperatorError. */
export async function suggestRulesets(
  operator: Operator,
  query: SuggestionQuery,
): Promise<RulesetSuggestion> {
  const { selector, sinceMs, outbound } = query;
  const [snapshot, found] = await Promise.all([
    readFleet(operator),
    listFlows(operator, { selector, sinceMs, outbound }),
  ]);
  const request = fleetRequest(snapshot, query);
  const flows = splitContainerFlows(
    flowTableOf(outbound, found.records),
    request.span,
    request.pools,
  );
  const model = await readFleetModel(operator, snapshot.registry.workloads);
  // An administrator may shorten a host's always-accept list at any time. A guest's exemptions are built in.
  const coversAlwaysAccepted = (id: string) => !outbound && snapshot.records.get(id)?.host === "";
  const suggestion = suggestRules({ ...request, table: flows.table, coversAlwaysAccepted });
  const gaps = new Set(found.missing.map(({ workload }) => workload)).size;
  const endsFallback = outbound ? [] : endedFallbacks(snapshot, model, suggestion);
  return { ...suggestion, omitted: [...suggestion.omitted, ...flows.omitted], gaps, endsFallback };
}

/** Returns the fallback ports that new rulesets close to some sources once their hosts are enforced. */
function endedFallbacks(
  { configuration: before }: FleetSnapshot,
  model: FleetModel,
  { rulesets }: Suggestion,
): LockOut[] {
  const after = { ...before, rulesets: [...before.rulesets, ...rulesets] };
  const enforced = model.workloads.map((each) => ({ ...each, enforced: true }));
  const exemptions = onlyFallbacks(assumedExemptions(model));
  return groupByPorts(
    withSizeLimitError(() => narrowedFallbacks(before, after, enforced, exemptions)),
  );
}

/** Returns the narrowest ruleset for some flows of one workload. Undefined if their other end was an unknown container. */
export function suggestForFlows(
  snapshot: FleetSnapshot,
  { table: all, span }: LoadedFlows,
  workload: string,
  isWanted: (flow: ObservedFlow) => boolean,
): FlowRule | undefined {
  const { pools, ...fleet } = partsOf(snapshot);
  const { table } = splitContainerFlows(all, span, pools, { workload, isWanted });
  return table.size === 0
    ? undefined
    : ruleForFlow({ ...fleet, table, span, workload, isWanted: () => true });
}

/** Throws OperatorError `usage` if no workload has a label of `groupBy`. */
export function fleetRequest(
  snapshot: FleetSnapshot,
  { selector, sinceMs, nowMs, groupBy }: SuggestionQuery,
): FleetRequest {
  const unknown = groupBy?.find(
    (key) => !snapshot.workloads.some(({ labels }) => Object.hasOwn(labels, key)),
  );
  if (unknown !== undefined) {
    throw new OperatorError("usage", `--group-by: no workload has the label "${unknown}"`, {
      hint: "`ringwall get workloads` shows the labels",
    });
  }
  return {
    ...partsOf(snapshot),
    selector: readSelector(selector),
    span: { sinceS: Math.floor(sinceMs / 1000), untilS: Math.ceil(nowMs / 1000) },
    ...(groupBy && { groupBy }),
  };
}

function partsOf({
  workloads,
  records,
  configuration,
}: FleetSnapshot): Pick<FleetRequest, "fleet" | "configuration" | "pools"> {
  const fleet = workloads.map(({ workload: { id, addresses, host, local }, labels }) => ({
    id,
    addresses,
    ...(local && host && { host, local }),
    labels,
    guestNetworks: records.get(id)?.guestNetworks ?? [],
  }));
  return {
    fleet,
    configuration,
    pools: new ContainerPools(workloads.map(({ workload }) => workload)),
  };
}
