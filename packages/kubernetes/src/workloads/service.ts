import { isAddress } from "@ringwall/policy";
import { asArray, asObject, asString, type Json, stringMap } from "./json.ts";
import { type Meta, readMeta } from "./meta.ts";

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
}

/**
 * Parses a service, or returns undefined if it has no name. An ExternalName service selects no
 * pods.
 */
export function readService(value: Json): Service | undefined {
  const meta = readMeta(value);
  if (meta === undefined) return undefined;
  const spec = asObject(value.spec);
  const external = spec.type === "ExternalName";
  return {
    ...meta,
    kind: "service",
    selector: external ? {} : stringMap(spec.selector),
    clusterIps: [...new Set([spec.clusterIP, ...asArray(spec.clusterIPs)].map(asString))].filter(
      isAddress,
    ),
    publishesNotReady: spec.publishNotReadyAddresses === true,
    ports: asArray(spec.ports)
      .map(asObject)
      .flatMap((port) => readPort(port)),
  };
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
