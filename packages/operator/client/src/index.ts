export { clockText, count, isoTime, sanitizeControlCharacters, timeText } from "@ringwall/basics";
export { findGrants, type Grant } from "@ringwall/policy";
export { parseDuration } from "@ringwall/text-formats/duration";
export * from "./analysis-terms.ts";
export { ByteOperator } from "./byte-operator.ts";
export {
  type AlreadyRead,
  type BeforeAfter,
  Comparison,
  type Configurations,
  mergeBeforeAfter,
} from "./change/before-after.ts";
export type { Change, FrozenAgents, ModeEffect, Put, Removal } from "./change/change.ts";
export { changeLimitError } from "./change/change-limits.ts";
export { changeLines, lacksRuleName } from "./change/change-lines.ts";
export { type ClusterEdit, type ClusterEditSides, readClusterEdit } from "./change/cluster-edit.ts";
export {
  type CommitOutcome,
  conflictError,
  effectivePuts,
  submit,
  wireFindings,
} from "./change/commit.ts";
export {
  type ConnectionEffect,
  closedByBoth,
  closesAnything,
  computeConnectionEffect,
} from "./change/connection-effect.ts";
export {
  commitWarnings,
  countTests,
  OVERRIDE_HINT,
  runHostTests,
  runTests,
  type TestedTree,
  testChange,
} from "./change/connection-tests.ts";
export { convergenceOf, hasReachedOnlineHosts } from "./change/convergence.ts";
export { findDanglingReferences, unmatchedSelectors } from "./change/dangling-references.ts";
export { DEFAULT_NETWORK_FIX } from "./change/enforced-projects.ts";
export { findEssentialServices } from "./change/essential-services.ts";
export {
  findFrozenAgents,
  frozenLines,
  previewFrozenAgents,
} from "./change/frozen-agents.ts";
export { runLiveTests } from "./change/live-tests.ts";
export { findLockOuts, type LockOut, previewLockOuts } from "./change/lock-outs.ts";
export {
  modeEffect,
  modeLines,
  NO_EFFECT,
  touchesInventory,
} from "./change/mode-effect.ts";
export { pendingCommitJson, pendingCommitText } from "./change/pending-commit.ts";
export {
  fleetTestFindings,
  labelChangeSides,
  type RegistryEdit,
  workloadsAfter,
} from "./change/registry-edit.ts";
export { findDeniedNatsCallers } from "./cluster-paths/nats-access.ts";
export { natsPathWarning } from "./cluster-paths/nats-path.ts";
export { findClosedToNewNodes } from "./cluster-paths/new-nodes.ts";
export * from "./explain/index.ts";
export { type MatchedRule, type VerdictEnd, verdictEnds } from "./explain/verdict-ends.ts";
export * from "./filter/index.ts";
export {
  type Admission,
  admitWorkload,
  deregisterWorkload,
  type Retirement,
  retireWorkload,
} from "./fleet/admit-workload.ts";
export {
  type FleetSnapshot,
  findWorkload,
  fleetModel,
  isInScope,
  labelsForRules,
  missingWorkload,
  readFleet,
  readFleetModel,
  readPartOfFleet,
  reportInputs,
  verdictInputs,
} from "./fleet/fleet.ts";
export {
  isRevoked,
  keptEnforcedLines,
  originText,
  sourceName,
  unregisteredAgentViews,
  type WorkloadView,
  workloadDetail,
  workloadViews,
} from "./fleet/inventory-view.ts";
export { findLogins } from "./fleet/login.ts";
export {
  fileBackendText,
  findNotEnforcing,
  listNotEnforcing,
  type NotEnforcing,
} from "./fleet/not-enforcing.ts";
export { type PolicyReading, readPolicy } from "./fleet/policy.ts";
export { latestRevision, listWorkloads, type Registry } from "./fleet/registry.ts";
export { renderAll } from "./fleet/render-all.ts";
export {
  countStates,
  listStatus,
  listStatusPages,
  modeName,
  NOT_SYNCED,
  stateName,
  tryListStatus,
} from "./fleet/status.ts";
export { isStopped, shownState } from "./fleet/stopped.ts";
export { unmatchedText } from "./fleet/unmatched.ts";
export { findUpgradeChanges, type UpgradeChanges } from "./fleet/upgrade-changes.ts";
export { type ContainerFlow, splitContainerFlows } from "./flows/container-flows.ts";
export {
  agoText,
  deniedFlowText,
  flowPartyText,
  timesText,
  windowText,
} from "./flows/denied-flow-text.ts";
export {
  countOtherDenials,
  type FlowRequest,
  type OtherDenials,
  readFilteredFlows,
  readFilterFleet,
} from "./flows/filtered-flows.ts";
export { FlowDownload, type FlowSelection, type LoadedFlows } from "./flows/flow-download.ts";
export {
  checkFlowImpact,
  checkListedFlowImpact,
  checkRecordedFlowImpact,
  type FlowImpact,
  isSafe,
  mayDenyFlows,
  type ObservedTraffic,
  observedTraffic,
  WEEK_MS,
} from "./flows/flow-impact.ts";
export { type FlowMatchers, flowMatchers } from "./flows/flow-matchers.ts";
export { type FlowPast, flowPast } from "./flows/flow-past.ts";
export {
  denyRuleOf,
  type FlowRow,
  flowRowKey,
  rowKey,
  secondsToIso,
  toFlowRows,
} from "./flows/flow-rows.ts";
export { type FlowSummaryQuery, readFlowSummary } from "./flows/flow-summary.ts";
export {
  type FlowListPage,
  type FlowQuery,
  listFlowPage,
  listFlows,
  namespacesSelector,
  type RecordedFlows,
} from "./flows/flows.ts";
export { suggestPolicies } from "./flows/suggest-policies.ts";
export type { RulesetSuggestion } from "./flows/suggest-rulesets.ts";
export {
  type SuggestionQuery,
  suggestForFlows,
  suggestRulesets,
  type WithLeftOut,
} from "./flows/suggest-rulesets.ts";
export {
  type AuthoredGrant,
  listGrants,
  readGrantPlan,
  readKeeperTime,
} from "./grants/read-grants.ts";
export { readClusterStatus } from "./health/cluster-status.ts";
export { renderFacts, serviceFacts, workloadFacts } from "./health/problem-facts.ts";
export { latestServerReport } from "./health/servers.ts";
export { listServices } from "./health/services.ts";
export {
  type FleetSummary,
  findKept,
  type HeadSummary,
  hasAlertSinks,
  latestRenderSummary,
  readFleetSummary,
  readHeadSummary,
} from "./health/summaries.ts";
export * from "./history/index.ts";
export { type ChangeProgress, type ChangeWatch, isInForce } from "./in-force/change-watch.ts";
export { CommitWatch } from "./in-force/commit-watch.ts";
export type { NamedDocuments } from "./in-force/find-lacking.ts";
export { GenerationWatch } from "./in-force/generation-watch.ts";
export { ExpiryWatch, RegistryWatch, type RegistryWrite } from "./in-force/registry-watch.ts";
export type { Lack } from "./in-force/triage.ts";
export {
  type AlwaysAcceptPort,
  alwaysAcceptPorts,
  exemptText,
  type FallbackPort,
  fallbackPorts,
  OWN_HOST_TEXT,
  openFallbacksOf,
  toEveryone,
  unlessDenied,
} from "./matrix/always-accept.ts";
export {
  hasFileBackend,
  hostNote,
  isUnblocked,
  reachNote,
  sendNote,
} from "./matrix/beside-rules.ts";
export { cellPorts } from "./matrix/cell-ports.ts";
export { agentFacts, allowingRules, reachabilityOf } from "./matrix/matrix-facts.ts";
export {
  BY_SERVICE,
  dividedBy,
  groupingKeys,
  groupingLabel,
  groupingSteps,
  groupKeyOf,
  labelsOfGroup,
  serviceOfGroup,
  splitDivider,
} from "./matrix/matrix-grouping.ts";
export {
  formatGroupName,
  insideLines,
  type MatrixLine,
  omittedTexts,
  outsideLines,
} from "./matrix/matrix-lines.ts";
export {
  BY_ID,
  type MatrixQuery,
  type MatrixSide,
  type MatrixView,
  matrixView,
} from "./matrix/matrix-view.ts";
export { apiFailure, type CallOptions, type Operator, unwrapResponse } from "./operator.ts";
export {
  findSharedAddresses,
  readFreedAddress,
  type SharedAddress,
  withoutAddresses,
} from "./quarantine/addresses.ts";
export { closedAfterRelease } from "./quarantine/closed-after-release.ts";
export { commitEnforcing } from "./quarantine/commit-enforcing.ts";
export { quarantineFiles } from "./quarantine/documents.ts";
export { type ExemptTraffic, findQuarantineGaps, type QuarantineGaps } from "./quarantine/gaps.ts";
export { findImpact, type QuarantineImpact, residentsOf } from "./quarantine/impact.ts";
export { hasRenderer } from "./quarantine/renderers.ts";
export { planQuarantines, selectQuarantines, selectWorkloads } from "./quarantine/targets.ts";
export { findUnenforced } from "./quarantine/unenforced.ts";
export { ENDPOINT_STATE_TEXTS } from "./routes/endpoint-states.ts";
export {
  type EndpointView,
  endpointPortsText,
  endpointViews,
  listClusterServices,
  unknownEndpoints,
} from "./routes/endpoint-views.ts";
export { calledAddresses, findUnlimitedEndpoints } from "./routes/route-reach.ts";
export {
  alikePorts,
  failoverNotes,
  type RouteView,
  rankText,
  routeModelOf,
  routeView,
  routeWarnings,
} from "./routes/route-view.ts";
export { authorText } from "./text/author-text.ts";
export { enumName } from "./text/enum-name.ts";
export { shortHex } from "./text/hex.ts";
export { formatIdList } from "./text/id-list.ts";
export { readPrefixes } from "./text/read-prefixes.ts";
export { readSelector } from "./text/read-selector.ts";
export { revisionText } from "./text/revision-text.ts";
export { getBlob, mapParallel, restoreLostBlobs, sha256 } from "./tree/blobs.ts";
export {
  followedRouteMerger,
  readClusterIndex,
  readClusterPolicies,
  readClusterSummary,
  withLivePolicies,
} from "./tree/cluster-policies.ts";
export {
  type ConfigTree,
  type GuardSetting,
  listLastApplies,
  listWrittenOwners,
  readConfigTree,
} from "./tree/config-tree.ts";
export { findHiddenChanges, findUncoveredFiles } from "./tree/hidden-changes.ts";
export { namedUnit, type OwnUnit, ownUnit, unitPut } from "./tree/inventory-unit.ts";
export { type LayerName, type LiveFile, layerName, wireLayer } from "./tree/live-file.ts";
export {
  effectiveFile,
  inventoryPath,
  type LiveConfiguration,
  type LiveTree,
  liveConfiguration,
  readConfiguration,
  readLiveTree,
  readTexts,
} from "./tree/tree.ts";
export { readParsedFiles, TreeReader } from "./tree/tree-reader.ts";
