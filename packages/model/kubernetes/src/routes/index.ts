export { type CheckedCluster, checkBackends } from "./check-backends.ts";
export { DEFINITION_KIND, DEFINITION_NAME } from "./dropped-ports.ts";
export { type RouteObject, readRoute } from "./read-route.ts";
export type { Failure, ServiceLookup } from "./resolve-refs.ts";
export {
  GATEWAY_GROUP,
  GATEWAY_KINDS,
  GATEWAY_VERSIONS,
  type GatewayKind,
  isGatewayKind,
  pluralOf,
  ROUTE_KINDS,
  type RouteKind,
} from "./route-kinds.ts";
export { objectTitle, RouteObjects } from "./route-objects.ts";
export { type RouteProblem, routeProblems } from "./route-problems.ts";
export { isSameVerdict, wantedParents } from "./route-status.ts";
export { ServiceIndex, type ServiceSource } from "./service-index.ts";
export { CONTROLLER_NAME, type RouteAccess, withdrawStatuses } from "./status-entries.ts";
export {
  type ParentVerdict,
  type RouteInputs,
  type RouteTranslation,
  type RouteVerdict,
  translateRoutes,
} from "./translate-routes.ts";
