import { append, type Configuration, clusterHoldReason, type WorkloadSpec } from "@ringwall/policy";
import { FlowVerdict } from "@ringwall/wire";
import { bareAddress } from "../connections/address-classes.ts";
import { FleetTooLargeError } from "../connections/compared-fleet.ts";
import { placeholder } from "../connections/recorded-callers.ts";
import { RecordedConnections } from "../connections/recorded-connections.ts";
import { withHosts } from "../connections/selector-filters.ts";
import type { FlowTable } from "./flow-table.ts";
import { protocolOf, recordedPort } from "./protocol.ts";
import { recordedCaller } from "./source.ts";
import type { ObservedFlow } from "./stored-day.ts";

/** Returns a workload's flow with another verdict and rule. */
export type FlowEvaluator = (workload: string, flow: ObservedFlow) => ObservedFlow;

/**
 * The first batch of workloads is small, so that one page of a listing does not cost a whole fleet.
 * Later ones grow, because each batch classifies its peers again.
 */
const FIRST_BATCH_SIZE = 1_000;
const BATCH_GROWTH = 10;

const AS_RECORDED: FlowEvaluator = (_, flow) => flow;

/**
 * Evaluates recorded flows by the current rules. A host's own verdict is as old as its last report,
 * and its policy no longer lists a deleted peer. That verdict stays where the host knows more: for
 * its exempt ports, and if the answer depends on something that was not recorded. Ask about the
 * workloads in the order of `ids`.
 */
export function currentVerdicts(
  configuration: Configuration,
  workloads: readonly WorkloadSpec[],
  table: FlowTable,
  ids: readonly string[],
): FlowEvaluator {
  if (clusterHoldReason(configuration) !== undefined) return AS_RECORDED;
  const byName = new Map<string, WorkloadSpec[]>();
  for (const each of workloads) {
    for (const name of [each.id, ...each.addresses]) append(byName, name, each);
  }
  let batch = new Set<string>();
  let evaluate = AS_RECORDED;
  return (workload, flow) => {
    if (flow.verdict === FlowVerdict.ALWAYS_ACCEPTED) return flow;
    if (!batch.has(workload)) {
      const first = ids.indexOf(workload);
      batch = new Set(ids.slice(first, first + (batch.size * BATCH_GROWTH || FIRST_BATCH_SIZE)));
      try {
        evaluate = batchEvaluator(configuration, byName, table, [...batch]);
      } catch (error) {
        if (!(error instanceof FleetTooLargeError)) throw error;
        evaluate = AS_RECORDED;
      }
    }
    return evaluate(workload, flow);
  };
}

function batchEvaluator(
  configuration: Configuration,
  byName: ReadonlyMap<string, readonly WorkloadSpec[]>,
  table: FlowTable,
  ids: readonly string[],
): FlowEvaluator {
  const { direction } = table;
  const days = ids.flatMap((id) => table.days(id));
  const sources = [...new Set(days.flatMap((day) => [...day.sources(0)]))];
  const indexes = new Map(sources.map((source, at) => [source, at]));
  const parties = sources.map(recordedCaller);
  const remote = parties
    .flatMap(({ source, holders }) => [bareAddress(source), ...holders.map(({ id }) => id)])
    .flatMap((name) => byName.get(name) ?? []);
  const local = ids.flatMap((id) => {
    const { labels = {}, host } = table.days(id).at(-1) ?? {};
    return byName.get(id) ?? { ...placeholder({ id, labels }), ...(host && { host }) };
  });
  const involved = withHosts([...local, ...remote], (id) => byName.get(id) ?? []);
  const recorded = new RecordedConnections(configuration, configuration, involved, parties);
  return (workload, flow) => {
    const party = indexes.get(flow.source) ?? -1;
    const [protocol, port] = [protocolOf(flow.protocol), recordedPort(flow.protocol, flow.port)];
    const found = recorded.verdict(direction, workload, party, protocol, port);
    if (found === undefined) return flow;
    const { allowed, rule } = found;
    if (allowed) return { ...flow, verdict: FlowVerdict.ALLOWED, rule, deniedBy: "" };
    // If a selector allowed an unattributed address, it was a workload whose labels are unknown.
    const wasSelected =
      parties[party]?.mayBeNonWorkload === true &&
      recorded
        .rulesOf(direction, workload)
        .some(({ id, peers }) => id === flow.rule && peers.some((peer) => peer.workloads));
    if (found.isConditional && !wasSelected)
      return { ...flow, verdict: FlowVerdict.UNKNOWN, rule: "", deniedBy: "" };
    if (wasSelected || flow.verdict === FlowVerdict.UNSPECIFIED) return flow;
    return { ...flow, verdict: FlowVerdict.NOT_ALLOWED, rule: "", deniedBy: rule };
  };
}
