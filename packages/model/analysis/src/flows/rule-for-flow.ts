import type { WorkloadSpec } from "@ringwall/policy";
import { FlowAnswer } from "@ringwall/wire";
import { closingWorkloads } from "../connections/connection-changes.ts";
import { RecordedConnections } from "../connections/recorded-connections.ts";
import type { RuleDocuments } from "./denied-by-rule.ts";
import type { Labelled } from "./fleet-index.ts";
import { FlowTable, type Span } from "./flow-table.ts";
import type { OmittedFlow, RulesetLimit } from "./omitted-flows.ts";
import { protocolOf, recordedPort } from "./protocol.ts";
import { recordedCaller } from "./source.ts";
import type { ObservedFlow } from "./stored-day.ts";
import { type Suggestion, suggestRules } from "./suggest-rules.ts";

/** The input of `ruleForFlow`. */
export interface FlowRuleRequest {
  readonly table: FlowTable;
  readonly span: Span;
  /** The workload that recorded the flow. */
  readonly workload: string;
  /** Selects the flow, which may have been recorded on several days and addresses. */
  readonly isWanted: (flow: ObservedFlow) => boolean;
  /** Every workload, with its current labels. */
  readonly fleet: readonly Labelled[];
  readonly configuration: RuleDocuments;
}

/** A ruleset that allows a flow, or the reason why there is none. */
export type FlowRule =
  | {
      readonly kind: "rule";
      readonly suggestion: Suggestion;
      /** Workloads for which the ruleset is the first ordinary one, and ends other traffic. */
      readonly closes: readonly string[];
    }
  | { readonly kind: "already-allowed" | "not-recorded" | OmittedFlow<RulesetLimit>["reason"] };

/**
 * Writes the narrowest ruleset by labels that allows one flow at the end that recorded it, whatever
 * that end's mode. Throws FleetTooLargeError.
 */
export function ruleForFlow(request: FlowRuleRequest): FlowRule {
  const { span, workload, configuration } = request;
  const table = tableOfFlow(request);
  const flows = [...table.flowsTo(workload, span)];
  if (flows.length === 0) return { kind: "not-recorded" };
  // The next pod of a deleted pod's kind needs the rule.
  const fleet = request.fleet.some(({ id }) => id === workload)
    ? request.fleet
    : [
        ...request.fleet,
        { id: workload, labels: table.days(workload).at(-1)?.labels ?? {}, addresses: [] },
      ];
  // An ordinary rule is evaluated before the baseline tier, so a deny rule there is no obstacle.
  const rulesets = configuration.rulesets.map((ruleset) =>
    ruleset.tier === "baseline" ? { ...ruleset, rules: [], outbound: [] } : ruleset,
  );
  const suggestion = suggestRules({
    table,
    span,
    fleet,
    selector: {},
    hashNames: true,
    configuration: { ...configuration, rulesets },
  });
  if (suggestion.rulesets.length === 0)
    return { kind: suggestion.omitted[0]?.reason ?? "already-allowed" };

  // The fleet's labels already include those of the inventory.
  const before = { ...configuration, routes: [], inventory: [] };
  const after = { ...before, rulesets: [...before.rulesets, ...suggestion.rulesets] };
  const enforced = asEnforced(fleet);
  // If removing the ruleset again would not deny the flow, the flow does not need it.
  const parties = flows.map(({ source }) => recordedCaller(source));
  const removal = new RecordedConnections(after, before, enforced, parties);
  const outcome = table.direction === "inbound" ? "outcome" : "outboundOutcome";
  const isNeeded = flows.some(
    ({ protocol, port }, at) =>
      removal[outcome](workload, at, protocolOf(protocol), recordedPort(protocol, port)) !== "same",
  );
  if (!isNeeded) return { kind: "already-allowed" };
  return {
    kind: "rule",
    suggestion,
    closes: closingWorkloads(before, after, enforced)[table.direction],
  };
}

/** Returns the workloads as live and enforced, for asking what the rules alone would do. */
export function asEnforced(fleet: readonly Labelled[]): WorkloadSpec[] {
  return fleet.map((each) => ({
    ...each,
    rows: [],
    outbounds: [],
    presence: "live",
    enforced: true,
  }));
}

/**
 * Copies the flow into a table of its own. It is marked as answered, because `suggestRules` skips
 * unanswered flows and an enforced host answers no denied one. Its address group is dropped, because
 * the address alone is narrower.
 */
function tableOfFlow({ table, span, workload, isWanted }: FlowRuleRequest): FlowTable {
  const view = (_: string, flow: ObservedFlow) => (isWanted(flow) ? flow : undefined);
  const copy = new FlowTable(table.direction);
  for (const day of table.days(workload)) {
    const record = day.record(workload, span.sinceS, view, ({ party }) => ({
      ...party,
      addressGroup: "",
      others: party.others.map((other) => ({ ...other, addressGroup: "" })),
    }));
    const { flows = [], outboundFlows = [] } = record.page ?? {};
    for (const flow of [...flows, ...outboundFlows]) flow.answer = FlowAnswer.ANSWERED;
    copy.put(record);
  }
  return copy;
}
