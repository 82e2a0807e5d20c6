export { type FailedTest, failedTests } from "./connection-tests/failed-tests.ts";
export { surelyPassesTests } from "./connection-tests/passes-tests.ts";
export {
  lintTestFindings,
  liveTestFindings,
  testDeadlineFindings,
  testFindings,
} from "./connection-tests/test-findings.ts";
export { type Callers, hostRoute, type PrefixPart } from "./connections/address-classes.ts";
export { FleetTooLargeError, hasOutboundRules } from "./connections/compared-fleet.ts";
export { hasInterfaceRules, hasRuleForName } from "./connections/conditions.ts";
export {
  type ConnectionChange,
  type ConnectionChanges,
  type ConnectionSet,
  closingWorkloads,
  connectionChanges,
} from "./connections/connection-changes.ts";
export {
  addressColumn,
  addressRow,
  connectionMatrix,
  type MatrixCell,
  nameColumn,
  type PortShare,
  withLaterCells,
  workloadPairs,
} from "./connections/connection-matrix.ts";
export {
  type FleetExemptions,
  type HostExemptions,
  onlyFallbacks,
  SSH_FALLBACK,
} from "./connections/exemption-rules.ts";
export { NamedDenials, newlyDeniedGuests } from "./connections/named-denials.ts";
export {
  type NarrowedFallback,
  narrowedFallbacks,
  restrictedFallbacks,
} from "./connections/narrowed-fallbacks.ts";
export { changesOnceEnforced } from "./connections/once-enforced.ts";
export { type OpenFallback, openFallbacks } from "./connections/open-fallbacks.ts";
export type { OutboundChange, OutboundChanges } from "./connections/outbound-changes.ts";
export {
  type AllowedTraffic,
  type AllowingRule,
  type InboundAccess,
  Reachability,
} from "./connections/reachability.ts";
export type { RecordedCaller } from "./connections/recorded-callers.ts";
export { placeholder } from "./connections/recorded-callers.ts";
export {
  RecordedConnections,
  type RecordedOutcome,
} from "./connections/recorded-connections.ts";
export { labelFilter } from "./connections/selector-filters.ts";
export { type SetName, SetNames } from "./connections/set-names.ts";
export { sharedCloses } from "./connections/shared-closes.ts";
export { groupWorkloads, type WorkloadGroup } from "./connections/workload-groups.ts";
export {
  type ChangeTimeline,
  changeTimeline,
  type DeadlineChange,
  type LaterChanges,
  TIMELINE_DEADLINES_MAX,
} from "./deadlines/change-timeline.ts";
export { endedRuleFindings } from "./deadlines/ended-findings.ts";
export { withoutEnd } from "./deadlines/later-rules.ts";
export {
  deadlinePhrase,
  type RuleDeadline,
  renderedDeadline,
  ruleDeadline,
  withDeadline,
} from "./deadlines/rule-deadline.ts";
export { laterVerdicts } from "./deadlines/verdict-deadline.ts";
export { draftPolicies } from "./drafts/draft-policies.ts";
export { draftRules, lacksRule, type RuleDraft } from "./drafts/draft-rules.ts";
export type { AskedConnection } from "./drafts/needed-rules.ts";
export { adminObstacles } from "./drafts/obstacles.ts";
export type { ConnectionQuery, TrafficQuery } from "./explain/connection-paths.ts";
export {
  ExplainError,
  type ExplainOptions,
  explainConnection,
} from "./explain/explain-connection.ts";
export {
  type ConnectionExplanation,
  type Denial,
  type Miss,
  type MissedCheck,
  type OutboundExplanation,
  type RuleVerdict,
  ruleLabel,
  ruleTitle,
} from "./explain/explanation.ts";
export { throughText } from "./explain/phrases.ts";
export { outsideParts, workloadsIn } from "./explain/prefix-parts.ts";
export { closedText, formerHoldersText } from "./explain/reasons.ts";
export { authoredRuleName, ruleNames } from "./explain/rule-names.ts";
export { serviceAddressesIn } from "./explain/service-addresses.ts";
export { tunnelsTo } from "./fleet/cluster-sources.ts";
export { connectionVerdict } from "./fleet/connection-verdict.ts";
export {
  canIsolate,
  detailOf,
  hasNeverEnforced,
  hasNoPolicy,
  hostOf,
  isDelayed,
  isEnforcementUnknown,
  notEnforcedReason,
  sharedNodeOf,
} from "./fleet/enforcement.ts";
export { overlaps } from "./fleet/exempt-traffic.ts";
export {
  type ExemptPorts,
  type ExemptRange,
  exemptRanges,
  FleetModel,
  unknownPortsText,
} from "./fleet/fleet-model.ts";
export { type GuestCaveats, guestCaveatLines, guestCaveats } from "./fleet/guest-caveats.ts";
export { guestInterfaceFindings } from "./fleet/guest-interfaces.ts";
export { hostQuarantineOf } from "./fleet/quarantine-effects.ts";
export { ServiceCalls } from "./fleet/service-calls.ts";
export { translate } from "./fleet/translation.ts";
export type { ConnectionVerdict } from "./fleet/verdict.ts";
export { lastingStatus, verdictInputsOf } from "./fleet/verdict-inputs.ts";
export { checkFlows, checkFlowsSync, type FlowCheck } from "./flows/check-flows.ts";
export {
  encodeBrokenFlow,
  encodeFlowCheck,
  encodeMissingEvidence,
  FLOW_CHECK_VERDICTS,
} from "./flows/check-response.ts";
export { currentVerdicts } from "./flows/current-verdicts.ts";
export { deniedTraffic } from "./flows/denied-traffic.ts";
export {
  FLOW_LAG_S,
  type HostFlowStatus,
  MIN_FLOW_WINDOW_MS,
  missingEvidence,
  SHORT_FLOW_WINDOW,
  unknownRepeats,
  withOngoingFlows,
} from "./flows/evidence.ts";
export { FlowTable, type Span } from "./flows/flow-table.ts";
export { groupFlows } from "./flows/group-flows.ts";
export { type GroupReadiness, groupReadiness } from "./flows/group-readiness.ts";
export { missingGuestEvidence } from "./flows/guest-evidence.ts";
export { closingHeldPods } from "./flows/held-pods.ts";
export type { OmittedFlow } from "./flows/omitted-flows.ts";
export { wasTemporary } from "./flows/outcomes.ts";
export { protocolOf, recordedPort, targetText } from "./flows/protocol.ts";
export { withPublishedCalls } from "./flows/published-calls.ts";
export { recordedFallbacks } from "./flows/recorded-fallbacks.ts";
export { deletedGuests, isRevisionLabel } from "./flows/replicas.ts";
export { type FlowRule, ruleForFlow } from "./flows/rule-for-flow.ts";
export {
  addressBytes,
  candidatesOf,
  cidrOf,
  destinationNames,
  isAggregated,
  namesText,
  type Source,
  withLaterHolders,
} from "./flows/source.ts";
export {
  DAY_S,
  type FlowDirection,
  type FlowView,
  flowDataOf,
  type ObservedFlow,
} from "./flows/stored-day.ts";
export {
  type RulePairs,
  type Suggestion,
  type SuggestionRequest,
  suggestRules,
} from "./flows/suggest-rules.ts";
export {
  type JudgedRule,
  judgedRules,
  type RecordedFleet,
  type RuleUses,
  reportedUses,
  ruleUses,
  type UnusedRule,
} from "./flows/unused-rules.ts";
export type { PodIdentity } from "./network-policies/applications.ts";
export { PodVerdicts } from "./network-policies/pod-verdicts.ts";
export type { PodReader } from "./network-policies/remote-resolver.ts";
export { podsText, policyTitle, toPolicyRule } from "./network-policies/ruleset-policy.ts";
export {
  type NetworkPolicy,
  type PolicySuggestion,
  type SkippedWorkload,
  suggestNetworkPolicies,
} from "./network-policies/suggest-network-policies.ts";
export { type ObservedShare, observedShares } from "./routes/observed-shares.ts";
export type { ResolvedRoute, RoutedEndpoint, RoutedPort } from "./routes/resolved-route.ts";
export { type DeniedEndpoints, RouteDenials } from "./routes/route-denials.ts";
export {
  dataplaneOf,
  RouteModel,
} from "./routes/route-model.ts";
export {
  type RouteEffect,
  type RouteMove,
  routeEffect,
} from "./routes/route-moves.ts";
export type { RouteShare } from "./routes/route-shifts.ts";
export { portText, type RouteWarning } from "./routes/route-texts.ts";
export {
  denialWarnings,
  endpointWarnings,
  percentText,
  podWarnings,
  splitName,
} from "./routes/route-warnings.ts";
export { type ShadowedRule, shadowedRules, shadowFindings } from "./shadowing/shadowed-rules.ts";
