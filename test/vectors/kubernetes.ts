import { isDeepStrictEqual } from "node:util";
import {
  type ClusterPod,
  connectionsOf,
  type End,
  type Labels,
  type Probe,
  translateCluster,
} from "../support/kubernetes/translated-cluster.ts";
import { bind, type Family } from "./family.ts";

interface World {
  readonly namespaces: Readonly<Record<string, Labels>>;
  readonly pods: readonly ClusterPod[];
  readonly externals?: readonly string[];
  readonly probes: readonly Probe[];
}

interface Policy {
  readonly kind?: string;
  readonly metadata: { readonly namespace?: string; readonly name: string };
}

interface Step {
  readonly deletePolicies?: readonly string[];
  readonly deleteClusterPolicies?: readonly string[];
  readonly deletePods?: readonly string[];
  readonly deleteNamespaces?: readonly string[];
  readonly createNamespaces?: World["namespaces"];
  readonly setNamespaceLabels?: World["namespaces"];
  readonly createPods?: readonly ClusterPod[];
  readonly setPodLabels?: Readonly<Record<string, Labels>>;
  readonly setPodIPs?: Readonly<Record<string, readonly string[]>>;
  readonly policies?: readonly Policy[];
  readonly clusterPolicies?: readonly Policy[];
}

interface Result {
  readonly default: string;
  readonly flows: number;
  readonly deny: readonly object[];
}

/** Pods and NetworkPolicies are keyed by `namespace/name`, cluster-wide policies by name. */
interface State {
  readonly namespaces: Map<string, Labels>;
  readonly pods: Map<string, ClusterPod>;
  readonly policies: Map<string, Policy>;
}

function applyStep({ namespaces, pods, policies }: State, step: Step): void {
  for (const key of step.deletePolicies ?? []) policies.delete(key);
  for (const key of step.deleteClusterPolicies ?? []) policies.delete(key);
  for (const key of step.deletePods ?? []) pods.delete(key);
  for (const name of step.deleteNamespaces ?? []) {
    namespaces.delete(name);
    for (const map of [pods, policies]) {
      for (const key of map.keys()) if (key.startsWith(`${name}/`)) map.delete(key);
    }
  }
  const labelled = { ...step.createNamespaces, ...step.setNamespaceLabels };
  for (const [name, labels] of Object.entries(labelled)) namespaces.set(name, labels);
  for (const pod of step.createPods ?? []) pods.set(`${pod.ns}/${pod.name}`, pod);
  for (const [key, pod] of pods) {
    const labels = step.setPodLabels?.[key] ?? pod.labels;
    pods.set(key, { ...pod, labels, ips: step.setPodIPs?.[key] ?? pod.ips });
  }
  for (const policy of step.policies ?? []) {
    const { namespace, name } = policy.metadata;
    policies.set(`${namespace || "default"}/${name}`, { kind: "NetworkPolicy", ...policy });
  }
  for (const policy of step.clusterPolicies ?? []) {
    policies.set(policy.metadata.name, { kind: "ClusterNetworkPolicy", ...policy });
  }
}

function evaluate(state: State, { externals = [], probes }: World): Result {
  const pods = [...state.pods.values()];
  const namespaces = Object.fromEntries(state.namespaces);
  const refusal = translateCluster({ namespaces, pods, policies: [...state.policies.values()] });
  const familyOf = (ip: string) => (ip.includes(":") ? "IPv6" : "IPv4");
  const isDualStack = pods.some(({ ips }) => new Set(ips.map(familyOf)).size > 1);
  const nameOf = ({ pod, ip }: End) => (pod === undefined ? `ip:${ip}` : `${pod.ns}/${pod.name}`);
  const connections = connectionsOf(pods, externals, probes);
  const deny = connections.flatMap((connection) => {
    const { from, to, port, protocol } = connection;
    const by = refusal(connection);
    const family = isDualStack ? { family: familyOf(from.ip) } : {};
    return by ? [{ from: nameOf(from), to: nameOf(to), port, protocol, by, ...family }] : [];
  });
  return { default: "allow", flows: connections.length, deny };
}

function runCase({ world, steps }: { readonly world: World; readonly steps: readonly Step[] }) {
  const state: State = { namespaces: new Map(), pods: new Map(), policies: new Map() };
  applyStep(state, { createNamespaces: world.namespaces, createPods: world.pods });
  return steps.map((step) => {
    applyStep(state, step);
    return evaluate(state, world);
  });
}

/** The order of the denied flows has no meaning. */
function sorted(results: unknown): unknown {
  return (results as readonly Result[]).map((result) => ({
    ...result,
    deny: result.deny.map((flow) => JSON.stringify(Object.entries(flow).sort())).sort(),
  }));
}

/** `kubernetes.*`, bound to @ringwall/kubernetes and the engine. */
export const kubernetes: Family = {
  policies: bind(runCase, (wanted, actual) => isDeepStrictEqual(sorted(wanted), sorted(actual))),
};
