/** Looks up the Services that a route names. */

import type { Service, ServicePort } from "../workloads/service.ts";
import type { BackendRef, ParentRef, RouteObject } from "./read-route.ts";
import type { ReferenceGrants } from "./reference-grants.ts";
import { protocolOf } from "./route-kinds.ts";

/** Why a condition of a route is false. */
export interface Failure {
  /** The condition's reason. `OverBudget` and those after it are not from the specification. */
  readonly reason:
    | "NoMatchingParent"
    | "UnsupportedValue"
    | "Conflicted"
    | "RefNotPermitted"
    | "InvalidKind"
    | "BackendNotFound"
    | "UnsupportedProtocol"
    | "OverBudget"
    | "PortDropped"
    | "NoWeight"
    | "NoEndpoints"
    | "DeniedByPolicy"
    | "NotChecked";
  readonly message: string;
}

/** The Services of a cluster. */
export interface ServiceLookup {
  /** Takes `namespace/name`. */
  service(name: string): Service | undefined;
  /** The number of addresses that a split to this Service can have, ready or not. */
  endpointCount(service: Service): number;
}

/** A backendRef, and what it refers to. */
export interface Backend extends BackendRef {
  /** Undefined for a valid reference. */
  readonly failure: Failure | undefined;
  readonly endpoints: number;
}

/** Returns the ports that a route attaches to, such as `tcp/80`. There is at least one. */
export function resolveParent(
  { kind }: RouteObject,
  { service: name, port, section }: ParentRef,
  services: ServiceLookup,
): string[] | Failure {
  const service = services.service(name);
  if (service === undefined) return fail("NoMatchingParent", `there is no Service ${name}`);
  if (service.routing.essential !== undefined) return fail("UnsupportedValue", protectedText(name));
  if (service.clusterIps.length === 0) return fail("UnsupportedValue", `${name} has no ClusterIP`);
  const protocol = protocolOf(kind);
  const routable = new Set(service.routing.ports);
  const ports = service.ports
    .filter((each) => each.protocol === protocol && each.port === (port ?? each.port))
    .filter((each) => section === "" || each.name === section)
    .map((each) => `${protocol.toLowerCase()}/${each.port}`)
    .filter((each) => routable.has(each));
  if (ports.length > 0) return ports;
  const named = section === "" ? "" : ` named ${JSON.stringify(section)}`;
  const wanted = `${protocol} port${port === undefined ? "" : ` ${port}`}${named}`;
  return fail("NoMatchingParent", `${name} has no ${wanted}`);
}

/** Resolves a backendRef for the calls to the Service `parent`. */
export function resolveBackend(
  route: RouteObject,
  parent: string,
  ref: BackendRef,
  services: ServiceLookup,
  grants: ReferenceGrants,
): Backend {
  const { service: name, port } = ref;
  const refuse = (reason: Failure["reason"], message: string): Backend => ({
    ...ref,
    failure: fail(reason, message),
    endpoints: 0,
  });
  if (!ref.isService) return refuse("InvalidKind", `the backend ${name} is not a Service`);
  // This comes first, so that a route learns nothing about a namespace that does not trust it.
  // The parent itself needs no grant, because the callers have dialled it.
  if (ref.namespace !== route.namespace && name !== parent && !grants.allows(route, name)) {
    return refuse("RefNotPermitted", `no ReferenceGrant allows the backend ${name}`);
  }
  const service = services.service(name);
  if (service === undefined) return refuse("BackendNotFound", `there is no Service ${name}`);
  if (service.routing.essential !== undefined)
    return refuse("RefNotPermitted", protectedText(name));
  if (service.clusterIps.length === 0 && Object.keys(service.selector).length === 0) {
    return refuse("InvalidKind", `${name} has neither a ClusterIP nor a selector`);
  }
  if (port === undefined) return refuse("BackendNotFound", `the backend ${name} needs a port`);
  const protocol = protocolOf(route.kind);
  if (!service.routing.ports.includes(`${protocol.toLowerCase()}/${port}`)) {
    const hasNumber = service.ports.some((each) => each.port === port);
    const reason = hasNumber ? "UnsupportedProtocol" : "BackendNotFound";
    return refuse(reason, `${name} has no ${protocol} port ${port}`);
  }
  // Pods report their target ports only for Services with a ClusterIP.
  const isMapped = (each: ServicePort) =>
    each.protocol === protocol && each.port === port && each.target !== port;
  if (service.clusterIps.length === 0 && service.ports.some(isMapped)) {
    return refuse("InvalidKind", `${name} is headless, so its targetPort must be ${port}`);
  }
  return { ...ref, failure: undefined, endpoints: services.endpointCount(service) };
}

/** Names every setting of the parent and of the backends that a route does not honour. */
export function findIgnoredSettings(
  parent: string,
  backends: readonly Backend[],
  services: ServiceLookup,
): Failure | undefined {
  const routingOf = (name: string) => services.service(name)?.routing;
  const valid = backends
    .filter(({ failure }) => failure === undefined)
    .map(({ service }) => service);
  const ignored = [...new Set([parent, ...valid])].flatMap((name) => {
    const routing = routingOf(name);
    const settings = [
      routing?.hasSessionAffinity && "sessionAffinity",
      routing?.hasLocalTrafficPolicy && "internalTrafficPolicy: Local",
      routing?.hasTopologyHints && "topology-mode",
    ].filter((setting) => typeof setting === "string");
    return settings.map((setting) => `${setting} of ${name} is ignored`);
  });
  // A backend without a preference takes that of the parent.
  const preferring = new Set(
    valid.map((name) => (routingOf(name)?.prefers === undefined ? parent : name)),
  );
  const widened = [...preferring]
    .filter((name) => routingOf(name)?.prefers === "node")
    .map((name) => `PreferSameNode of ${name} counts as PreferSameZone`);
  const messages = [...ignored, ...widened];
  return messages.length === 0 ? undefined : fail("UnsupportedValue", messages.join("; "));
}

/** Creates a Failure. */
export function fail(reason: Failure["reason"], message: string): Failure {
  return { reason, message };
}

function protectedText(name: string): string {
  return `${name} is protected, because Ringwall depends on it`;
}
