export { type Refusal, refusalText } from "./bodies/refusal.ts";
export type {
  BodyChanges,
  BodyStep,
  ChangeWidth,
  ContentObject,
  Head,
  QuarantinePart,
  SourceChange,
} from "./body-source.ts";
export { Engine } from "./engine.ts";
export type { EngineSizes } from "./engine-sizes.ts";
export { LabelIndex } from "./labels/label-index.ts";
export { portsOfSplit } from "./routes/backend-ports.ts";
export {
  countWorkloads,
  type EndpointGroup,
  EndpointGroups,
  endpointsOf,
  type Place,
  portsMissingIn,
} from "./routes/endpoint-groups.ts";
export { oversizedNamespaces } from "./routes/followed-limit.ts";
export { planClusterIps } from "./routes/kube-proxy.ts";
export {
  finestPreference,
  isPreferenceKept,
  placeOf,
  preferenceOf,
  preferredPlace,
} from "./routes/nearest.ts";
export { followedTakeover, planFollowedRoute } from "./routes/plan-followed.ts";
export { planRoute, type RouteState } from "./routes/plan-route.ts";
export {
  localAddressesOf,
  readServed,
  type ServedRow,
  servedPorts,
  servedSlice,
  withoutTaken,
} from "./routes/served.ts";
