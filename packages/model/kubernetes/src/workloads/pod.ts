import { METADATA_PREFIX } from "@ringwall/endpointmeta";
import { Interner } from "@ringwall/policy";
import { asArray, asObject, asString, type Json, stringMap } from "./json.ts";
import { type Meta, readMeta } from "./meta.ts";

/** Prefixes of the annotations that configure endpoints and routes. */
const ANNOTATION_PREFIXES = [
  "endpoint.aether.io/",
  "endpoint.ringwall.io/",
  METADATA_PREFIX,
  "config.aether.io/",
];

/** A list has the replicas of an application next to each other, so few templates need be kept. */
const TEMPLATES_KEPT = 1_024;
const templates = new Interner<PodTemplate>(TEMPLATES_KEPT);
const nodeNames = new Interner<string>();

/** A container's port. */
export interface ContainerPort {
  readonly name: string;
  /** `tcp`, `udp` or `sctp`. */
  readonly protocol: string;
  readonly port: number;
}

/** The fields that replicas have in common. */
export interface PodTemplate {
  readonly namespace: string;
  readonly serviceAccount: string;
  readonly hostNetwork: boolean;
  readonly labels: Readonly<Record<string, string>>;
  /** Only those that configure endpoints and routes. */
  readonly annotations: Readonly<Record<string, string>>;
  readonly ports: readonly ContainerPort[];
}

/** The fields of a pod that Ringwall uses. */
export interface Pod extends Meta, PodTemplate {
  readonly kind: "pod";
  readonly node: string;
  /** The UID that the container runtime knows; empty if unknown. */
  readonly runtimeUid: string;
  /** Unix milliseconds; 0 if unknown. */
  readonly createdUnixMs: number;
  /** True once its deletion has been requested. */
  readonly deleting: boolean;
  /** True once all its containers have terminated permanently. */
  readonly finished: boolean;
  readonly ready: boolean;
  /** All IPv4 and IPv6 addresses in its status. */
  readonly ips: readonly string[];
}

/** Parses a pod, or returns undefined if it has no name. */
export function readPod(value: Json): Pod | undefined {
  const meta = readMeta(value);
  if (meta === undefined) return undefined;
  const metadata = asObject(value.metadata);
  const spec = asObject(value.spec);
  const status = asObject(value.status);
  const phase = asString(status.phase);
  return shareWithReplicas({
    // A spread here would make V8 add every later field one by one.
    namespace: meta.namespace,
    name: meta.name,
    uid: meta.uid,
    resourceVersion: meta.resourceVersion,
    kind: "pod",
    labels: stringMap(metadata.labels),
    annotations: ownAnnotations(metadata),
    node: asString(spec.nodeName),
    runtimeUid: runtimeUid(metadata),
    serviceAccount: asString(spec.serviceAccountName) || asString(spec.serviceAccount) || "default",
    hostNetwork: spec.hostNetwork === true,
    createdUnixMs: Date.parse(asString(metadata.creationTimestamp)) || 0,
    deleting: asString(metadata.deletionTimestamp) !== "",
    finished: phase === "Succeeded" || phase === "Failed",
    ready: isReady(status),
    // The copies drop the spare capacity of arrays that have grown.
    ips: podIps(status).slice(),
    ports: containerPorts(spec).slice(),
  });
}

/** Replaces the parts of a newly parsed pod with the equal ones of earlier pods, and returns it. */
export function shareWithReplicas(pod: Pod): Pod {
  const { namespace, serviceAccount, hostNetwork, labels, annotations, ports, node, uid } = pod;
  const own = { namespace, serviceAccount, hostNetwork, labels, annotations, ports };
  const template = templates.get(JSON.stringify(own), () => own);
  return Object.assign(pod, template, {
    node: nodeNames.get(node, () => node),
    // Equal strings that were parsed separately take memory twice.
    runtimeUid: pod.runtimeUid === uid ? uid : pod.runtimeUid,
  });
}

function ownAnnotations(metadata: Json): Record<string, string> {
  return Object.fromEntries(
    Object.entries(stringMap(metadata.annotations)).filter(([key]) =>
      ANNOTATION_PREFIXES.some((prefix) => key.startsWith(prefix)),
    ),
  );
}

/** True if `value` is the pod with this UID, and that pod is scheduled and has not finished. */
export function isLivePod(value: unknown, uid: string): boolean {
  const pod = readPod(asObject(value));
  return pod?.uid === uid && pod.node !== "" && !pod.finished;
}

/**
 * A static pod appears in the API as a mirror pod with a UID of its own. The kubelet puts the UID
 * that it gave the runtime into an annotation.
 */
function runtimeUid(metadata: Json): string {
  const mirrored = asString(asObject(metadata.annotations)["kubernetes.io/config.mirror"]);
  return [mirrored, asString(metadata.uid)].find((uid) => /^[\w.-]{1,128}$/.test(uid)) ?? "";
}

function isReady(status: Json): boolean {
  return asArray(status.conditions)
    .map(asObject)
    .some((condition) => condition.type === "Ready" && condition.status === "True");
}

function podIps(status: Json): string[] {
  const listed = asArray(status.podIPs).map((each) => asString(asObject(each).ip));
  return [...new Set([asString(status.podIP), ...listed])].filter((ip) => ip !== "");
}

/**
 * Returns the ports of all containers, including sidecars (init containers with `restartPolicy:
 * Always`).
 */
function containerPorts(spec: Json): ContainerPort[] {
  const sidecars = asArray(spec.initContainers)
    .map(asObject)
    .filter((container) => container.restartPolicy === "Always");
  return [...asArray(spec.containers).map(asObject), ...sidecars]
    .flatMap((container) => asArray(container.ports).map(asObject))
    .flatMap((port) =>
      typeof port.containerPort === "number"
        ? [
            {
              name: asString(port.name),
              protocol: (asString(port.protocol) || "TCP").toLowerCase(),
              port: port.containerPort,
            },
          ]
        : [],
    );
}
