import {
  PORT_ANNOTATION,
  PORTS_ANNOTATION,
  PROTOCOL_ANNOTATION,
  WEIGHT_ANNOTATION,
} from "@ringwall/endpointmeta";
import type { Pod } from "./pod.ts";
import type { Service, ServicePort } from "./service.ts";

/**
 * Returns a pod's endpoint annotations. If they specify no port or protocol, the ports of the
 * services that select the pod are added as annotations, so that one parser handles ports wherever
 * they were declared.
 */
export function podAnnotations(pod: Pod, services: readonly Service[]): Record<string, string> {
  const own = pod.annotations;
  return declaresPorts(pod) ? own : { ...own, ...portAnnotations(targetPorts(pod, services)) };
}

/**
 * Returns the annotations of each row that a pod has in one service. A row has one class for each
 * port number, so a number that is served over both TCP and UDP needs a second row.
 */
export function serviceRows(pod: Pod, service: Service): Record<string, string>[] {
  const own = pod.annotations;
  if (declaresPorts(pod)) return [own];
  const ports = targetPorts(pod, [service]);
  // Without a port the row would get the default one, on which the pod may not listen.
  if (ports.length === 0) return [declaresEndpoint(pod) ? own : withoutTraffic(own)];
  const first = firstClasses(ports);
  const second = ports.filter(([port, each]) => (each === "udp") !== (first.get(port) === "udp"));
  return [ports, second]
    .filter((row) => row.length > 0)
    .map((row) => ({ ...own, ...portAnnotations(row) }));
}

/** Returns a row's annotations with weight 0, so that no route points to the row. */
export function withoutTraffic(row: Readonly<Record<string, string>>): Record<string, string> {
  return { ...row, [WEIGHT_ANNOTATION]: "0" };
}

/** Returns whether the pod has any `endpoint.aether.io/` annotation. */
export function declaresEndpoint(pod: Pod): boolean {
  return Object.keys(pod.annotations).some((key) => key.startsWith("endpoint.aether.io/"));
}

function declaresPorts(pod: Pod): boolean {
  return [PORT_ANNOTATION, PORTS_ANNOTATION, PROTOCOL_ANNOTATION].some((key) =>
    Object.hasOwn(pod.annotations, key),
  );
}

type TargetPort = readonly [port: number, portClass: string];

function targetPorts(pod: Pod, services: readonly Service[]): TargetPort[] {
  return services
    .flatMap((service) => service.ports)
    .flatMap((port): TargetPort[] => {
      const target = targetOf(port, pod);
      const portClass = classOf(port);
      return target === undefined || portClass === undefined ? [] : [[target, portClass]];
    });
}

/** Maps each port number to the first class that is listed for it. */
function firstClasses(ports: readonly TargetPort[]): Map<number, string> {
  const classes = new Map<number, string>();
  for (const [port, portClass] of ports) {
    if (!classes.has(port)) classes.set(port, portClass);
  }
  return classes;
}

function portAnnotations(ports: readonly TargetPort[]): Record<string, string> {
  const classes = firstClasses(ports);
  const [primary] = classes;
  if (primary === undefined) return {};
  const [port, protocol] = primary;
  return {
    [PORT_ANNOTATION]: String(port),
    [PROTOCOL_ANNOTATION]: protocol,
    [PORTS_ANNOTATION]: [...classes]
      .sort(([a], [b]) => a - b)
      .map(([each, portClass]) => `${each}=${portClass === "http" ? "h1" : portClass}`)
      .join(","),
  };
}

/** Returns the port on a pod to which a service's port leads, if the pod has it. */
export function targetOf(port: ServicePort, pod: Pod): number | undefined {
  return typeof port.target === "number"
    ? port.target
    : pod.ports.find((each) => each.name === port.target)?.port;
}

/** Returns a service port's class, or undefined for a transport that Ringwall does not support. */
function classOf({ protocol, appProtocol, name }: ServicePort): string | undefined {
  if (protocol === "UDP") return "udp";
  if (protocol !== "TCP") return undefined;
  const application = appProtocol || (name.split("-")[0] ?? "");
  return HTTP.has(application.toLowerCase()) ? "http" : "tcp";
}

/**
 * Application protocols that are HTTP on the wire. TLS is excluded: an intermediary cannot read it.
 */
const HTTP = new Set(["http", "http2", "h2c", "grpc", "kubernetes.io/h2c", "kubernetes.io/ws"]);
