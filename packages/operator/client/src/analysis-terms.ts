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
  LaterChanges,
  MatrixCell,
  NetworkPolicy,
  ObservedFlow,
  OmittedFlow,
  OutboundChange,
  PolicySuggestion,
  Reachability,
  ResolvedRoute,
  RouteModel,
  RuleDeadline,
  SetNames,
  SkippedWorkload,
  Suggestion,
} from "@ringwall/analysis";
// Their errors, words and simple facts.
// Questions that one call answers.
export {
  cidrOf,
  deadlinePhrase,
  destinationNames,
  ExplainError,
  endedRuleFindings,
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
  renderedDeadline,
  ruleDeadline,
  SHORT_FLOW_WINDOW,
  shadowFindings,
  sharedNodeOf,
  targetText,
  throughText,
  tunnelsTo,
  unknownPortsText,
  withDeadline,
} from "@ringwall/analysis";
