import { type ClusterServiceSpec, isAddress, WELL_KNOWN_SERVICES } from "@ringwall/policy";
import { asArray, asObject, asString, type Json, stringMap } from "./json.ts";
import { type Meta, readMeta } from "./meta.ts";

/** Keeps a Service with thousands of ports from making its pods' records too large to store. */
export const CLUSTER_PORTS_MAX = 256;

/** One port of a service. */
export interface ServicePort {
  readonly name: string;
  readonly port: number;
  /** The target port on the pods: a number, or the name of a container port. */
  readonly target: number | string;
  /** `TCP`, `UDP` or `SCTP`. */
  readonly protocol: string;
  readonly appProtocol: string;
}

/** The fields of a service that Ringwall uses. */
export interface Service extends Meta {
  readonly kind: "service";
  /** Selects the pods that have all of these labels. An empty selector selects none. */
  readonly selector: Readonly<Record<string, string>>;
  /** Empty for a headless or ExternalName service. */
  readonly clusterIps: readonly string[];
  readonly ports: readonly ServicePort[];
  /** True if pods are endpoints even while they are not ready or are being deleted. */
  readonly publishesNotReady: boolean;
  /** What routes with `clusterIP` need to know. */
  readonly routing: ClusterServiceSpec;
}

/** The values of the label `k8s-app` that distributions give to the cluster's DNS. */
const DNS_APPS = ["kube-dns", "coredns", "node-local-dns"];
const DNS_NAMESPACES = ["kube-system", "openshift-dns"];

/**
 * Parses a service, or returns undefined if it has no name. An ExternalName service selects no
 * pods.
 */
export function readService(value: Json): Service | undefined {
  const meta = readMeta(value);
  if (meta === undefined) return undefined;
  const spec = asObject(value.spec);
  const external = spec.type === "ExternalName";
  const clusterIps = [
    ...new Set([spec.clusterIP, ...asArray(spec.clusterIPs)].map(asString)),
  ].filter(isAddress);
  const ports = asArray(spec.ports).map(asObject).flatMap(readPort);
  const essential = essentialOf(meta, stringMap(asObject(value.metadata).labels), ports);
  return {
    ...meta,
    kind: "service",
    selector: external ? {} : stringMap(spec.selector),
    clusterIps,
    publishesNotReady: spec.publishNotReadyAddresses === true,
    ports,
    routing: {
      name: `${meta.namespace}/${meta.name}`,
      addresses: clusterIps.toSorted(),
      ports: [...new Set(ports.map(({ protocol, port }) => `${protocol.toLowerCase()}/${port}`))]
        .slice(0, CLUSTER_PORTS_MAX)
        .sort(),
      ...(spec.sessionAffinity === "ClientIP" && { hasSessionAffinity: true }),
      ...(spec.internalTrafficPolicy === "Local" && { hasLocalTrafficPolicy: true }),
      ...topologyOf(spec, stringMap(asObject(value.metadata).annotations)),
      ...(essential && { essential }),
    },
  };
}

/** As in Kubernetes, the annotation wins over the field, and its older name over its newer one. */
function topologyOf(
  { trafficDistribution }: Json,
  annotations: Readonly<Record<string, string>>,
): Pick<ClusterServiceSpec, "prefers" | "hasTopologyHints"> {
  const mode =
    annotations["service.kubernetes.io/topology-aware-hints"] ??
    annotations["service.kubernetes.io/topology-mode"];
  if (mode === "Auto" || mode === "auto") return { hasTopologyHints: true };
  if (trafficDistribution === "PreferSameNode") return { prefers: "node" };
  const isZone = trafficDistribution === "PreferSameZone" || trafficDistribution === "PreferClose";
  return isZone ? { prefers: "zone" } : {};
}

function essentialOf(
  { namespace, name }: Meta,
  labels: Readonly<Record<string, string>>,
  ports: readonly ServicePort[],
): ClusterServiceSpec["essential"] {
  if (labels["app.kubernetes.io/part-of"] === "ringwall") return "ringwall";
  const isSystem = DNS_NAMESPACES.includes(namespace) || DNS_APPS.includes(labels["k8s-app"] ?? "");
  if (isSystem && ports.some(({ port }) => port === 53)) return "dns";
  return WELL_KNOWN_SERVICES.get(`${namespace}/${name}`);
}

/** Returns whether the service selects a pod with these labels. */
export function selects(service: Service, labels: Readonly<Record<string, string>>): boolean {
  const wanted = Object.entries(service.selector);
  return (
    wanted.length > 0 &&
    wanted.every(([key, value]) => Object.hasOwn(labels, key) && labels[key] === value)
  );
}

function readPort(port: Json): ServicePort[] {
  if (typeof port.port !== "number") return [];
  const { targetPort } = port;
  const target =
    typeof targetPort === "number" || (typeof targetPort === "string" && targetPort !== "")
      ? targetPort
      : port.port;
  return [
    {
      name: asString(port.name),
      port: port.port,
      target: typeof target === "string" && /^\d+$/.test(target) ? Number(target) : target,
      protocol: asString(port.protocol) || "TCP",
      appProtocol: asString(port.appProtocol),
    },
  ];
}
