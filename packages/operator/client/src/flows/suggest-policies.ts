/** NetworkPolicies that would allow recorded flows. */
import {
  candidatesOf,
  type PodIdentity,
  type PodReader,
  type PolicySuggestion,
  suggestNetworkPolicies,
} from "@ringwall/analysis";
import { podIdentity } from "@ringwall/kubernetes";
import {
  effectiveWorkload,
  indexInventory,
  NAMESPACE_LABEL,
  type WorkloadSpec,
} from "@ringwall/policy";
import { type FleetSnapshot, readFleet } from "../fleet/fleet.ts";
import type { Operator } from "../operator.ts";
import { splitContainerFlows } from "./container-flows.ts";
import { flowTableOf } from "./flow-download.ts";
import { listFlows, namespacesSelector, type RecordedFlows } from "./flows.ts";
import {
  type FleetRequest,
  fleetRequest,
  type SuggestionQuery,
  type WithLeftOut,
} from "./suggest-rulesets.ts";

export interface SuggestedPolicies extends WithLeftOut<PolicySuggestion> {
  /** True if a pod has called a domain name, which a NetworkPolicy cannot hold. */
  readonly hasNames: boolean;
  /** The pods whose flow data has gaps. */
  readonly incomplete: readonly string[];
}

/** Suggests one policy for each application. Throws OperatorError. */
export async function suggestPolicies(
  operator: Operator,
  query: SuggestionQuery,
): Promise<SuggestedPolicies> {
  const snapshot = await readFleet(operator);
  const request = fleetRequest(snapshot, query);
  const isEgressOnly = query.outbound;
  const [inbound, outbound] = await readFlows(operator, request);
  const split = (isOutbound: boolean, { records }: RecordedFlows) =>
    splitContainerFlows(flowTableOf(isOutbound, records), request.span, request.pools);
  const [received, sent] = [split(false, inbound), split(true, outbound)];
  const tables = { inbound: received.table, outbound: sent.table };
  const suggestion = suggestNetworkPolicies({
    ...request,
    // A policy always stays within its namespace.
    groupBy: request.groupBy?.filter((key) => key !== NAMESPACE_LABEL) ?? [],
    tables,
    isEgressOnly,
    readPod: createPodReader(snapshot),
  });
  const pooled = [...(isEgressOnly ? [] : received.omitted), ...sent.omitted];
  const omitted = [
    ...suggestion.omitted,
    ...pooled.filter(({ workload }) => suggestion.pods.includes(workload)),
  ];
  const hasNames = suggestion.pods.some((id) =>
    [...tables.outbound.flowsTo(id, request.span)].some(
      ({ source }) => source.names && source.party.workload === "",
    ),
  );
  const gaps = new Set([...inbound.missing, ...outbound.missing].map(({ workload }) => workload));
  const incomplete = suggestion.pods.filter((id) => gaps.has(id));
  return { ...suggestion, omitted, hasNames, incomplete };
}

/**
 * Lists inbound and outbound flows by whole namespaces, because a policy also covers the replicas
 * that the selector misses. Adds the namespaces of pods that have shared a remote address.
 */
async function readFlows(
  operator: Operator,
  { selector, span }: FleetRequest,
): Promise<[RecordedFlows, RecordedFlows]> {
  const list = (names: ReadonlySet<string>): Promise<[RecordedFlows, RecordedFlows]> => {
    const pods = [...names].map((name) => ({ labels: { [NAMESPACE_LABEL]: name } }));
    const query = { selector: namespacesSelector(pods), sinceMs: span.sinceS * 1000 };
    return Promise.all([
      listFlows(operator, query),
      listFlows(operator, { ...query, outbound: true }),
    ]);
  };
  const selected = new Set(selector[NAMESPACE_LABEL]);
  const found = await list(selected);
  const holders = found
    .flatMap(({ records }) => records.flatMap(({ parties }) => parties))
    .filter(({ others }) => others.length > 0)
    .flatMap(candidatesOf);
  const all = new Set([
    ...selected,
    ...holders.flatMap(({ labels }) => labels[NAMESPACE_LABEL] ?? []),
  ]);
  return selected.size === 0 || all.size === selected.size ? found : list(all);
}

/** Returns a reader that leaves out the labels of Inventory documents, which Kubernetes does not have. */
export function createPodReader({
  configuration,
  workloads,
}: Pick<FleetSnapshot, "configuration" | "workloads">): PodReader {
  const inventory = indexInventory(configuration);
  const known = new Map<string, PodIdentity | undefined>(
    workloads.map(({ workload }) => [workload.id, podIdentity(workload.labels)]),
  );
  return (id, labels) => {
    if (known.has(id)) return known.get(id);
    const deleted: WorkloadSpec = {
      id,
      labels,
      addresses: [],
      rows: [],
      outbounds: [],
      presence: "live",
      enforced: false,
    };
    const { labelOrigins } = effectiveWorkload(inventory, deleted);
    const own = Object.entries(labels).filter(([key]) => labelOrigins[key]?.kind === "registry");
    known.set(id, podIdentity(Object.fromEntries(own)));
    return known.get(id);
  };
}
