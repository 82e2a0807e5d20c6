import { packetCidr } from "@ringwall/addresses";
import { LABELS_PER_WORKLOAD_MAX } from "@ringwall/labels";
import {
  isAddress,
  isReservedAddress,
  NAMESPACE_LABEL,
  type SliceEndpointSpec,
} from "@ringwall/policy";
import { asArray, asObject, asString, type Json, stringMap } from "./json.ts";
import { type Meta, readMeta } from "./meta.ts";
import { mapLabelKey, mapLabelValue } from "./pod-labels.ts";

const SERVICE_NAME_LABEL = "kubernetes.io/service-name";
const MANAGED_BY_LABEL = "endpointslice.kubernetes.io/managed-by";

/** The controller that derives slices from a Service's selector. Its endpoints are known as pods. */
const SELECTOR_CONTROLLER = "endpointslice-controller.k8s.io";

/** The fields of a hand-written EndpointSlice that Ringwall uses. */
export interface EndpointSlice extends Meta {
  /** The key of its Service, which is always in the slice's own namespace. */
  readonly service: string;
  /** Mapped like those of a pod, so that no derived label can be forged. */
  readonly labels: Readonly<Record<string, string>>;
  readonly ports: readonly {
    readonly name: string;
    readonly protocol: string;
    readonly port: number;
  }[];
  readonly endpoints: readonly SliceEndpointSpec[];
  /** True if an endpoint names the nodes or zones that should call it. */
  readonly hasHints: boolean;
  /** About the size that it is stored with. */
  readonly characters: number;
}

/** Parses a slice as kube-proxy does. Undefined unless it is hand-written and has IP addresses. */
export function readEndpointSlice(value: Json): EndpointSlice | undefined {
  const meta = readMeta(value);
  const {
    [SERVICE_NAME_LABEL]: service,
    [MANAGED_BY_LABEL]: manager,
    ...labels
  } = stringMap(asObject(value.metadata).labels);
  const hasIps = value.addressType === "IPv4" || value.addressType === "IPv6";
  if (meta === undefined || !service || manager === SELECTOR_CONTROLLER || !hasIps)
    return undefined;
  const own = Object.entries(labels)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .slice(0, LABELS_PER_WORKLOAD_MAX)
    .map(([key, text]) => [mapLabelKey(key), mapLabelValue(text)]);
  const endpoints = asArray(value.endpoints).map(asObject);
  const stored = {
    name: meta.name,
    labels: { ...Object.fromEntries(own), [NAMESPACE_LABEL]: mapLabelValue(meta.namespace) },
    ports: asArray(value.ports).map(asObject).flatMap(readPort),
    endpoints: endpoints.flatMap(readEndpoint),
  };
  return {
    ...meta,
    ...stored,
    service: `${meta.namespace}/${service}`,
    characters: JSON.stringify(stored).length,
    hasHints: endpoints.some(({ hints }) => Object.keys(asObject(hints)).length > 0),
  };
}

/** Returns the canonical form of a bare address. */
export function canonicalAddress(text: string): string {
  return packetCidr(text).replace(/\/\d+$/, "");
}

function readPort({ name, protocol, port }: Json): EndpointSlice["ports"] {
  if (typeof port !== "number" || !Number.isInteger(port) || port < 1 || port > 65_535) return [];
  return [{ name: asString(name), protocol: asString(protocol) || "TCP", port }];
}

/** Only an endpoint's first address counts. It is ready and serving unless it says otherwise. */
function readEndpoint({ addresses, conditions }: Json): SliceEndpointSpec[] {
  const text = asString(asArray(addresses)[0]);
  if (!isAddress(text)) return [];
  const address = canonicalAddress(text);
  if (isReservedAddress(address)) return [{ address, state: "reserved-address" }];
  const { ready, serving, terminating } = asObject(conditions);
  if (ready !== false) return [{ address }];
  const isServing = serving !== false && terminating === true;
  return [{ address, state: isServing ? "terminating" : "draining" }];
}
