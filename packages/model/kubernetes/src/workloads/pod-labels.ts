import { createHash } from "node:crypto";
import { isLabelKey, isLabelValue, LABELS_PER_WORKLOAD_MAX } from "@ringwall/labels";
import { HOST_NETWORK_LABEL, NAMESPACE_LABEL, OVERFLOW_LABEL } from "@ringwall/policy";
import type { ContainerPort, Pod, PodTemplate } from "./pod.ts";

export { HOST_NETWORK_LABEL, NAMESPACE_LABEL, OVERFLOW_LABEL };

/** Label that carries a pod's service account. */
export const SERVICE_ACCOUNT_LABEL = "kubernetes.io/service-account";

/** Derived keys have a second slash, which Kubernetes does not allow in a pod's own keys. */
const DERIVED_KEY = /^kubernetes\.io\/.*\//;
const DIGEST_VALUE = /^ringwall-[0-9a-f]{32}$/;

/** The rules of a quarantine select by these keys, and grant access to those who have them. */
const QUARANTINE_KEY = /^ringwall\/(?:quarantine|forensics)$/;

type Labels = Readonly<Record<string, string>>;

/** A pod's workload labels. */
export interface PodLabels {
  /** The labels to register. */
  readonly labels: Labels;
  /** The labels that the workload would have without a limit. */
  readonly complete: Labels;
  /** The keys that are over the limit. */
  readonly dropped: readonly string[];
}

/** By a pod's own labels, which its replicas share. */
const computed = new WeakMap<Labels, { readonly from: PodTemplate; readonly result: PodLabels }>();

/** Returns 128 bits of the SHA-256 of a text, in hex. */
export function digestOf(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 32);
}

/**
 * Maps a Kubernetes label key to a workload label key. Invalid and reserved keys become a digest,
 * so the right to edit a pod's labels is not enough to forge a derived label.
 */
export function mapLabelKey(key: string): string {
  const isReserved =
    key === NAMESPACE_LABEL ||
    key === SERVICE_ACCOUNT_LABEL ||
    QUARANTINE_KEY.test(key) ||
    DERIVED_KEY.test(key);
  return isLabelKey(key) && !isReserved ? key : `kubernetes.io/label/${digestOf(key)}`;
}

/**
 * Maps a Kubernetes label value to a workload label value. An invalid value, such as the empty one,
 * becomes a digest. So does a value that looks like such a digest, which keeps the two distinct.
 */
export function mapLabelValue(value: string): string {
  return isLabelValue(value) && !DIGEST_VALUE.test(value) ? value : `ringwall-${digestOf(value)}`;
}

/** Returns the key of the label that marks pods with this named port, such as `http.tcp.8080`. */
export function portLabel({ name, protocol, port }: ContainerPort): string {
  const text = `${name}.${protocol}.${port}`;
  const key = `kubernetes.io/port/${text}`;
  return isLabelKey(key) ? key : `kubernetes.io/port/${digestOf(text)}`;
}

/**
 * Returns a pod's own labels, mapped into the label grammar, and the labels derived from its spec.
 * Over the limit, `OVERFLOW_LABEL` replaces the last ones. Labels that need no mapping come first.
 * Pods share a result only if their namespace, service account, network, labels and ports are equal.
 */
export function podLabels(pod: Pod): PodLabels {
  const known = computed.get(pod.labels);
  if (known !== undefined && hasSameSpec(known.from, pod)) return known.result;
  const result = computeLabels(pod);
  computed.set(pod.labels, { from: pod, result });
  return result;
}

function hasSameSpec(a: PodTemplate, b: PodTemplate): boolean {
  return (
    a.namespace === b.namespace &&
    a.serviceAccount === b.serviceAccount &&
    a.hostNetwork === b.hostNetwork &&
    a.ports === b.ports
  );
}

/**
 * Reverses `podLabels`: returns a pod's namespace and own labels, except those that became a digest.
 * Undefined for a workload that is not on the pod network.
 */
export function podIdentity(labels: Labels): { namespace: string; labels: Labels } | undefined {
  const namespace = labels[NAMESPACE_LABEL];
  if (namespace === undefined || Object.hasOwn(labels, HOST_NETWORK_LABEL)) return undefined;
  const empty = mapLabelValue("");
  const own = Object.entries(labels)
    .map(([key, value]) => [key, value === empty ? "" : value] as const)
    .filter(([key, value]) => mapLabelKey(key) === key && !DIGEST_VALUE.test(value));
  return { namespace, labels: Object.fromEntries(own) };
}

function computeLabels(pod: Pod): PodLabels {
  const own = Object.entries(pod.labels).sort(([a], [b]) => (a < b ? -1 : 1));
  const isPlain = ([key, value]: [string, string]) =>
    mapLabelKey(key) === key && mapLabelValue(value) === value;
  const derived = [
    ...(pod.hostNetwork ? [HOST_NETWORK_LABEL] : []),
    ...new Set(pod.ports.filter(({ name }) => name !== "").map(portLabel)),
  ];
  const entries: (readonly [string, string])[] = [
    [NAMESPACE_LABEL, mapLabelValue(pod.namespace)],
    [SERVICE_ACCOUNT_LABEL, mapLabelValue(pod.serviceAccount)],
    ...own.filter(isPlain),
    ...derived.map((key) => [key, "true"] as const),
    ...own
      .filter((entry) => !isPlain(entry))
      .map(([key, value]) => [mapLabelKey(key), mapLabelValue(value)] as const),
  ];
  const complete = Object.fromEntries(entries);
  if (entries.length <= LABELS_PER_WORKLOAD_MAX) return { labels: complete, complete, dropped: [] };
  const kept = entries.slice(0, LABELS_PER_WORKLOAD_MAX - 1);
  return {
    labels: { ...Object.fromEntries(kept), [OVERFLOW_LABEL]: digestOf(JSON.stringify(entries)) },
    complete,
    dropped: entries.slice(kept.length).map(([key]) => key),
  };
}
