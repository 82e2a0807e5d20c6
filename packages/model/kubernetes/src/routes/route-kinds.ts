/** The Gateway API's kinds that Ringwall reads. */

/** The API group of routes and ReferenceGrants. */
export const GATEWAY_GROUP = "gateway.networking.k8s.io";

/** The kinds of routes that get a status if their parent is a Service. */
export const ROUTE_KINDS = ["HTTPRoute", "GRPCRoute", "TCPRoute", "UDPRoute"] as const;

/** The kinds from which routes are translated. */
export const GATEWAY_KINDS = [...ROUTE_KINDS, "ReferenceGrant"] as const;

export type RouteKind = (typeof ROUTE_KINDS)[number];
export type GatewayKind = (typeof GATEWAY_KINDS)[number];

/** The API versions in which each kind is read, in the order in which they are tried. */
export const GATEWAY_VERSIONS: Readonly<Record<GatewayKind, readonly [string, ...string[]]>> = {
  HTTPRoute: ["v1", "v1beta1"],
  GRPCRoute: ["v1", "v1alpha2"],
  TCPRoute: ["v1", "v1alpha2"],
  UDPRoute: ["v1", "v1alpha2"],
  ReferenceGrant: ["v1", "v1beta1", "v1alpha2"],
};

/** Says why the routes of a kind that is not followed are not accepted. */
export const UNFOLLOWED_REASONS: Readonly<Record<RouteKind, string>> = {
  HTTPRoute:
    "Ringwall follows no HTTPRoutes; the chart's value httpRoutesByConnection splits them by connection, not by request",
  GRPCRoute: "Ringwall splits by connection, and a gRPC client makes all calls over one",
  TCPRoute: "Ringwall follows no TCPRoutes without the chart's value gatewayRoutes",
  UDPRoute: "Ringwall follows no UDPRoutes without the chart's value gatewayRoutes",
};

/** Returns a kind's name in API paths. */
export function pluralOf(kind: GatewayKind): string {
  return `${kind.toLowerCase()}s`;
}

export function isRouteKind(kind: unknown): kind is RouteKind {
  return ROUTE_KINDS.some((each) => each === kind);
}

export function isGatewayKind(kind: unknown): kind is GatewayKind {
  return GATEWAY_KINDS.some((each) => each === kind);
}

/** Returns the protocol of the Service ports that a kind of route attaches to. */
export function protocolOf(kind: RouteKind): "TCP" | "UDP" {
  return kind === "UDPRoute" ? "UDP" : "TCP";
}
