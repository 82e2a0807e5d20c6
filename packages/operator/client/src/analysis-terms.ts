/**
 * The parts of `analysis` that a formatter needs. The CLI and the console import them from here, so that
 * this list shows all that they can use. A question that takes several steps gets a function of its own.
 */

// The types within answers.
export type {
  ConnectionChange,
  ConnectionChanges,
  ConnectionVerdict,
  FleetModel,
  FlowRule,
  MatrixCell,
  NetworkPolicy,
  ObservedFlow,
  OmittedFlow,
  OutboundChange,
  PolicySuggestion,
  Reachability,
  ResolvedRoute,
  RouteModel,
  SetNames,
  SkippedWorkload,
  Suggestion,
} from "@ringwall/analysis";
// Their errors, words and simple facts.
// Questions that one call answers.
export {
  cidrOf,
  destinationNames,
  ExplainError,
  FleetTooLargeError,
  guestCaveatLines,
  guestInterfaceFindings,
  hasInterfaceRules,
  hasOutboundRules,
  hostOf,
  isAggregated,
  isRevisionLabel,
  MIN_FLOW_WINDOW_MS,
  namesText,
  notEnforcedReason,
  observedShares,
  percentText,
  portText,
  SHORT_FLOW_WINDOW,
  shadowFindings,
  sharedNodeOf,
  targetText,
  throughText,
  tunnelsTo,
  unknownPortsText,
} from "@ringwall/analysis";
