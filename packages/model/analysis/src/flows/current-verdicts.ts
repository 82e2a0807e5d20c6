import {
  append,
  type Configuration,
  clusterHoldReason,
  type WorkloadSpec,
  withoutGrantLabel,
} from "@ringwall/policy";
import { FALLBACK_RULE_ID } from "@ringwall/rendered/decide";
import { type FlowParty, FlowVerdict } from "@ringwall/wire";
import { bareAddress } from "../connections/address-classes.ts";
import { FleetTooLargeError } from "../connections/compared-fleet.ts";
import { placeholder } from "../connections/recorded-callers.ts";
import { RecordedConnections } from "../connections/recorded-connections.ts";
import { withHosts } from "../connections/selector-filters.ts";
import { temporaryRuleTest } from "../deadlines/later-rules.ts";
import type { FlowTable } from "./flow-table.ts";
import { protocolOf, recordedPort } from "./protocol.ts";
import { recordedFallbacks } from "./recorded-fallbacks.ts";
import { candidatesOf, recordedCaller, type Source } from "./source.ts";
import type { ObservedFlow } from "./stored-day.ts";

/** Returns a workload's flow with another verdict and rule, and the labels that they hold for. */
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
 *
 * The remote end of each result has the labels by which it was evaluated: the current ones, or for a
 * deleted workload the recorded ones with the current inventory. Group and filter only the results.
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
  const stored = [...new Set(days.flatMap((day) => [...day.sources(0)]))];
  const shared = stored.filter(({ party }) => party.others.length > 0);
  const byHolder = new Map(shared.map((source) => [source, splitByHolder(source)]));
  const sources = [...stored, ...[...byHolder.values()].flat().map(({ alone }) => alone)];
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
  const recorded = new RecordedConnections(
    configuration,
    configuration,
    involved,
    parties,
    [],
    recordedFallbacks(table),
  );
  const relabel = createRelabeller(recorded);
  const isTemporary = temporaryRuleTest(configuration.rulesets);

  const verdictOf = (workload: string, source: Source, { protocol, port }: ObservedFlow) =>
    recorded.verdict(
      direction,
      workload,
      indexes.get(source) ?? -1,
      protocolOf(protocol),
      recordedPort(protocol, port),
    );

  const withVerdict: FlowEvaluator = (workload, flow) => {
    if (flow.verdict === FlowVerdict.ALWAYS_ACCEPTED) return flow;
    const found = verdictOf(workload, flow.source, flow);
    if (found === undefined) return flow;
    const { allowed, rule } = found;
    if (rule === FALLBACK_RULE_ID)
      return { ...flow, verdict: FlowVerdict.FALLBACK, rule: "", deniedBy: "" };
    if (allowed) return { ...flow, verdict: FlowVerdict.ALLOWED, rule, deniedBy: "" };
    // If a selector allowed an unattributed address, it was a workload whose labels are unknown.
    const wasSelected =
      parties[indexes.get(flow.source) ?? -1]?.mayBeNonWorkload === true &&
      recorded
        .rulesOf(direction, workload)
        .some(({ id, peers }) => id === flow.rule && peers.some((peer) => peer.workloads));
    if (found.isConditional && !wasSelected)
      return { ...flow, verdict: FlowVerdict.UNKNOWN, rule: "", deniedBy: "" };
    if (wasSelected || flow.verdict === FlowVerdict.UNSPECIFIED) return flow;
    // Its former rule tells a suggestion that the flow was meant to end.
    const former = isTemporary(flow.rule) ? flow.rule : "";
    return { ...flow, verdict: FlowVerdict.NOT_ALLOWED, rule: former, deniedBy: rule };
  };

  /**
   * A flow is shown under the first holder of its address. If the holders' verdicts differ, the
   * host's verdict stays, and an allowed flow must not be shown under a workload that is denied.
   */
  const shownSource = (workload: string, flow: ObservedFlow): Source => {
    const holders = byHolder.get(flow.source);
    if (holders === undefined || flow.verdict !== FlowVerdict.ALLOWED) return relabel(flow.source);
    const shown =
      holders.find(({ alone }) => verdictOf(workload, alone, flow)?.allowed !== false) ??
      holders.find(({ alone }) => alone.party.workload === "");
    return relabel(shown?.first ?? flow.source);
  };

  return (workload, recordedFlow) => {
    const flow = withVerdict(workload, recordedFlow);
    return { ...flow, source: shownSource(workload, flow) };
  };
}

/** One of several holders of an address. */
interface Holder {
  /** The source with only this holder. */
  readonly alone: Source;
  /** The source with all holders, this one first. */
  readonly first: Source;
}

function splitByHolder(source: Source): Holder[] {
  const holders = candidatesOf(source.party).map((each): FlowParty => ({ ...each, others: [] }));
  return holders.map((party) => ({
    alone: { ...source, party },
    first: { ...source, party: { ...party, others: holders.filter((each) => each !== party) } },
  }));
}

/** Returns a function that gives a source the labels that `recorded` uses. Shared objects stay shared. */
function createRelabeller(recorded: RecordedConnections): (source: Source) => Source {
  const parties = new Map<FlowParty, FlowParty>();
  const sources = new Map<Source, Source>();
  const relabelParty = (party: FlowParty): FlowParty => {
    const { workload: id, labels, others } = party;
    const result = parties.get(party) ?? {
      ...party,
      labels: id === "" ? labels : withoutGrantLabel(recorded.labelsOf({ id, labels })),
      others: others.map(relabelParty),
    };
    parties.set(party, result);
    return result;
  };
  return (source) => {
    const result = sources.get(source) ?? { ...source, party: relabelParty(source.party) };
    sources.set(source, result);
    return result;
  };
}
