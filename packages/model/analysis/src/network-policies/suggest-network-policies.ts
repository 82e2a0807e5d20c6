import { compareBytes } from "@ringwall/byte-order";
import { matches } from "@ringwall/labels";
import { append } from "@ringwall/policy";
import { temporaryRuleTest } from "../deadlines/later-rules.ts";
import { createDenyTest } from "../flows/denied-by-rule.ts";
import type { Labelled } from "../flows/fleet-index.ts";
import type { FlowTable } from "../flows/flow-table.ts";
import { allowNeededFlows, type OmittedFlow } from "../flows/omitted-flows.ts";
import { deletedGuests } from "../flows/replicas.ts";
import type { FlowDirection, ObservedFlow } from "../flows/stored-day.ts";
import type { SuggestionRequest } from "../flows/suggest-rules.ts";
import { type Application, Applications, type LabelSelector } from "./applications.ts";
import {
  type PolicyPort,
  type PolicyProtocol,
  type PolicyRule,
  PolicyRules,
} from "./policy-rules.ts";
import { hasFlowData, type PodReader, RemoteResolver } from "./remote-resolver.ts";

/** By IP protocol number. */
const PROTOCOLS: Readonly<Record<number, PolicyProtocol>> = { 6: "TCP", 17: "UDP", 132: "SCTP" };

/** The input of `suggestNetworkPolicies`. */
export interface PolicySuggestionRequest extends Omit<SuggestionRequest, "table"> {
  /** The flows of all pods in the selected pods' namespaces, and of any other pods. */
  readonly tables: Readonly<Record<FlowDirection, FlowTable>>;
  /** Leaves ingress unrestricted. */
  readonly isEgressOnly: boolean;
  readonly readPod: PodReader;
}

/** A Kubernetes NetworkPolicy. */
export interface NetworkPolicy {
  readonly apiVersion: "networking.k8s.io/v1";
  readonly kind: "NetworkPolicy";
  readonly metadata: { readonly name: string; readonly namespace: string };
  readonly spec: {
    readonly podSelector: LabelSelector;
    readonly policyTypes: readonly string[];
    readonly ingress?: readonly PolicyRule[];
    readonly egress?: readonly PolicyRule[];
  };
}

/** A selected workload that got no policy. */
export interface SkippedWorkload {
  readonly workload: string;
  readonly reason: "not-a-pod" | "no-labels" | "no-flow-data" | "empty-namespace";
}

/** NetworkPolicies for the observed flows, and what they do not cover exactly. */
export interface PolicySuggestion {
  readonly policies: readonly NetworkPolicy[];
  /** The pods, including deleted ones, whose flows the policies were written from. */
  readonly pods: readonly string[];
  readonly omitted: readonly OmittedFlow[];
  /** Flows whose remote address several applications have had. All of those are allowed. */
  readonly ambiguous: readonly Omit<OmittedFlow, "reason">[];
  readonly skipped: readonly SkippedWorkload[];
}

/** The applications to write policies for. */
interface Selection {
  readonly applications: Applications;
  /** The ids of each selected application's pods. */
  readonly members: ReadonlyMap<Application, readonly string[]>;
  /** The registered workloads and the deleted guests. */
  readonly recorded: readonly Labelled[];
  readonly skipped: readonly SkippedWorkload[];
}

/** The rules of one direction. An application without flow data for it has none. */
interface DirectionRules extends Pick<PolicySuggestion, "omitted" | "ambiguous"> {
  readonly rules: ReadonlyMap<Application, PolicyRules>;
}

/** Writes a policy for each application with a selected pod. It allows the observed flows and DNS. */
export function suggestNetworkPolicies(request: PolicySuggestionRequest): PolicySuggestion {
  const selection = selectApplications(request);
  const { applications, members, skipped } = selection;
  const inbound = request.isEgressOnly ? undefined : collectRules(request, selection, "inbound");
  const outbound = collectRules(request, selection, "outbound");
  const policies = [...members.keys()].map((application): NetworkPolicy => {
    const ingress = inbound?.rules.get(application)?.write(applications);
    const egress = outbound.rules.get(application)?.write(applications);
    const name = `${request.isEgressOnly ? "sent" : "seen"}-${applications.nameOf(application)}`;
    return {
      apiVersion: "networking.k8s.io/v1",
      kind: "NetworkPolicy",
      metadata: { name, namespace: application.namespace },
      spec: {
        podSelector: applications.selectorOf(application),
        policyTypes: [...(ingress ? ["Ingress"] : []), ...(egress ? ["Egress"] : [])],
        // The API server drops an empty list, so `kubectl apply` would report a change every time.
        ...(ingress !== undefined && ingress.length > 0 && { ingress }),
        ...(egress && { egress }),
      },
    };
  });
  return {
    policies,
    pods: [...members.values()].flat(),
    omitted: [...(inbound?.omitted ?? []), ...outbound.omitted],
    ambiguous: [...(inbound?.ambiguous ?? []), ...outbound.ambiguous],
    skipped,
  };
}

function selectApplications(request: PolicySuggestionRequest): Selection {
  const { fleet, tables, span, selector, readPod } = request;
  const registered = new Set(fleet.map(({ id }) => id));
  const recorded = [
    ...fleet,
    ...deletedGuests(tables.inbound, (id) => registered.has(id), span.sinceS),
  ];
  const applications = new Applications(request.groupBy);
  const workloads = recorded.map(({ id, labels }) => {
    const pod = readPod(id, labels);
    return { id, labels, pod, application: pod && applications.add(pod) };
  });
  const table = request.isEgressOnly ? tables.outbound : tables.inbound;
  const observed = new Set(
    workloads.filter(({ id }) => hasFlowData(table, id)).map((each) => each.application),
  );
  // A namespace without pods may have been deleted, and `kubectl apply` would then fail.
  const namespaces = new Set(
    workloads.filter(({ id }) => registered.has(id)).map(({ pod }) => pod?.namespace),
  );
  const selected = new Set<Application>();
  const skipped: SkippedWorkload[] = [];
  for (const { id: workload, labels, pod, application } of workloads) {
    if (Object.keys(selector).length > 0 && !matches(selector, labels)) continue;
    if (pod === undefined) skipped.push({ workload, reason: "not-a-pod" });
    else if (application === undefined) skipped.push({ workload, reason: "no-labels" });
    else if (!namespaces.has(pod.namespace)) skipped.push({ workload, reason: "empty-namespace" });
    else if (!observed.has(application)) skipped.push({ workload, reason: "no-flow-data" });
    else selected.add(application);
  }
  const members = new Map<Application, string[]>();
  for (const { id, application } of workloads) {
    if (application !== undefined && selected.has(application)) append(members, application, id);
  }
  const sorted = new Map([...members].sort(([a], [b]) => compareBytes(a.key, b.key)));
  return { applications, members: sorted, recorded, skipped };
}

function collectRules(
  { tables, span, fleet, configuration, readPod }: PolicySuggestionRequest,
  { applications, members, recorded }: Selection,
  direction: FlowDirection,
): DirectionRules {
  const table = tables[direction];
  const isDenied = createDenyTest(configuration, recorded, table, span);
  const source = { table, span, isDenied, isTemporary: temporaryRuleTest(configuration.rulesets) };
  const opposite = direction === "inbound" ? tables.outbound : tables.inbound;
  const resolver = new RemoteResolver(applications, readPod, fleet, opposite);
  const rules = new Map<Application, PolicyRules>();
  const ambiguous: Omit<OmittedFlow, "reason">[] = [];
  const omitted = [...members].flatMap(([application, ids]) => {
    if (!ids.some((id) => hasFlowData(table, id))) return [];
    const own = new PolicyRules(application, direction);
    rules.set(application, own);
    return ids.flatMap((workload) =>
      allowNeededFlows(source, workload, (flow) => {
        const port = portOf(flow);
        if (port === undefined) return "unsupported-protocol";
        const { remotes, reason } = resolver.resolve(workload, flow);
        for (const remote of remotes) own.allow(remote, port);
        if (remotes.length > 1) ambiguous.push({ workload, direction, flow });
        return reason;
      }),
    );
  });
  return { rules, omitted, ambiguous };
}

/** Undefined if a NetworkPolicy cannot name the flow's protocol or port. */
function portOf(flow: ObservedFlow): PolicyPort | undefined {
  const protocol = PROTOCOLS[flow.protocol];
  if (protocol !== undefined && flow.port > 0) return { protocol, port: flow.port };
  // Inbound SCTP is recorded without its port.
  return protocol === "SCTP" ? { protocol } : undefined;
}
