export { type RouteObject, readRoute } from "./read-route.ts";
export type { Failure, ServiceLookup } from "./resolve-refs.ts";
export { isRouteKind, objectTitle, ROUTE_KINDS, RouteObjects } from "./route-objects.ts";
export { type RouteProblem, routeProblems } from "./route-problems.ts";
export { CONTROLLER_NAME, wantedParents } from "./route-status.ts";
export { ServiceIndex, type ServiceSource } from "./service-index.ts";
export {
  type ParentVerdict,
  type RouteInputs,
  type RouteTranslation,
  type RouteVerdict,
  translateRoutes,
} from "./translate-routes.ts";
