import {
  candidatesOf,
  type FlowDirection,
  FlowTable,
  type PodIdentity,
  type PodReader,
  type SuggestionRequest,
  suggestNetworkPolicies,
} from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import {
  count,
  type FleetSnapshot,
  listFlows,
  namespacesSelector,
  type Operator,
  type RecordedFlows,
  splitContainerFlows,
} from "@ringwall/client";
import { NAMESPACE_LABEL, podIdentity } from "@ringwall/kubernetes";
import {
  type ContainerPools,
  effectiveWorkload,
  indexInventory,
  type WorkloadSpec,
} from "@ringwall/policy";
import {
  flowsJson,
  networkPolicyLines,
  omittedJson,
  policyNoteLines,
} from "../../output/suggestion.ts";
import type { Session } from "../../session.ts";

/** The options and the fleet, which both formats of `suggest` need. */
type Request = Omit<SuggestionRequest, "table"> & { readonly pools: ContainerPools };

/** `ringwall suggest --format networkpolicy`. */
export async function suggestPolicies(
  session: Session,
  snapshot: FleetSnapshot,
  request: Request,
  isEgressOnly: boolean,
): Promise<void> {
  const { out } = session;
  const [inbound, outbound] = await readFlows(await session.operator(), request);
  const split = (direction: FlowDirection, { records }: RecordedFlows) => {
    const table = new FlowTable(direction);
    for (const record of records) table.put(record);
    return splitContainerFlows(table, request.span, request.pools);
  };
  const [received, sent] = [split("inbound", inbound), split("outbound", outbound)];
  const tables = { inbound: received.table, outbound: sent.table };
  const suggestion = suggestNetworkPolicies({
    ...request,
    // A policy always stays within its namespace.
    groupBy: request.groupBy?.filter((key) => key !== NAMESPACE_LABEL) ?? [],
    tables,
    isEgressOnly,
    readPod: createPodReader(snapshot),
  });
  const { policies, skipped } = suggestion;
  const pooled = [...(isEgressOnly ? [] : received.omitted), ...sent.omitted];
  const omitted = [
    ...suggestion.omitted,
    ...pooled.filter(({ workload }) => suggestion.pods.includes(workload)),
  ];
  const data = {
    omitted: omittedJson(omitted),
    ambiguous: flowsJson(suggestion.ambiguous),
    skipped,
  };
  out.note(policyNoteLines({ ...suggestion, omitted }));
  if (policies.length === 0) {
    throw new OperatorError("refused", "the selector matches no pod with labels and flow data", {
      hint: "nodes report flows once a minute; `ringwall flows` lists them",
      data,
    });
  }
  const hasNames = suggestion.pods.some((id) =>
    [...tables.outbound.flowsTo(id, request.span)].some(
      ({ source }) => source.names && source.party.workload === "",
    ),
  );
  if (hasNames)
    out.note("review: a NetworkPolicy cannot hold names; --format ruleset --outbound can");
  const gaps = new Set([...inbound.missing, ...outbound.missing].map(({ workload }) => workload));
  const incomplete = suggestion.pods.filter((id) => gaps.has(id));
  if (incomplete.length > 0)
    out.note(`flow data is incomplete for ${count(incomplete.length, "pod")}`);
  out.result({ policies, ...data, incomplete }, () => networkPolicyLines(policies));
}

/**
 * Lists inbound and outbound flows by whole namespaces, because a policy also covers the replicas
 * that the selector misses. Adds the namespaces of pods that have shared a remote address.
 */
async function readFlows(
  operator: Operator,
  { selector, span }: Request,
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
