export { callerInbounds, clusterOutbounds, clusterRoutesOf } from "./callers.ts";
export { dataplaneMatches } from "./dataplane-matches.ts";
export { type Destinations, destinations } from "./destinations.ts";
export {
  type Endpoint,
  type Family,
  formatEndpoint,
  parseDialledPort,
  parseEndpoint,
  socketText,
} from "./endpoint-text.ts";
export { type Endpoints, endpoints, type Serving } from "./endpoints.ts";
export {
  explainRoute,
  type RouteExplanation,
  type RouteOutcome,
  type RouteVerdict,
} from "./explain-route.ts";
export { type Audience, FollowedRoutes } from "./followed-routes.ts";
export {
  compareRoutes,
  type Dataplane,
  DEFAULT_MESH,
  type Inbound,
  type Route,
  routeName,
  routeObjects,
  routeTitle,
  type Split,
  type SplitPort,
} from "./model.ts";
export {
  type ClusterTakeover,
  clusterPortShares,
  type EndpointShare,
  followedPortShares,
  type PortShares,
  portShares,
  type RenderedRoute,
} from "./port-shares.ts";
export { combineRank, compareRank, type Rank, rank } from "./rank.ts";
export { RouteIndex, servicesReached } from "./route-index.ts";
export { IMPLICIT_WEIGHT, implicit, type Selection, select } from "./select.ts";
export { type SplitShare, splitShares } from "./split-shares.ts";
export {
  backendText,
  type EffectiveSplit,
  effectiveSplits,
  type LevelledSplit,
  levelledSplits,
  refusingKey,
} from "./splits.ts";
export {
  inboundTags,
  SERVICE_TAG,
  selectorMatches,
  serviceOf,
  type Tags,
  tagsText,
  WILDCARD,
} from "./tags.ts";
export {
  type RouteFinding,
  type RouteFindingCode,
  type RouteLists,
  validateRoute,
} from "./validate-route.ts";
export {
  assignVirtualAddresses,
  VIRTUAL_V4_CIDR,
  VIRTUAL_V6_CIDR,
  type VirtualAddresses,
} from "./virtual-addresses.ts";
