export { clockText, count, isoTime, sanitizeControlCharacters, timeText } from "@ringwall/basics";
export { PARTITIONS } from "@ringwall/streams";
export { parseDuration } from "@ringwall/text-formats/duration";
export { type Admission, admitWorkload, deregisterWorkload } from "./admit-workload.ts";
export {
  type AlwaysAcceptPort,
  alwaysAcceptPorts,
  OWN_HOST_TEXT,
} from "./always-accept.ts";
export * from "./analysis-terms.ts";
export { authorText } from "./author-text.ts";
export {
  type AlreadyRead,
  type BeforeAfter,
  Comparison,
  type Configurations,
  mergeBeforeAfter,
} from "./before-after.ts";
export { hasFileBackend, hostNote, isUnblocked, reachNote, sendNote } from "./beside-rules.ts";
export { getBlob, mapParallel, restoreLostBlobs, sha256 } from "./blobs.ts";
export { ByteOperator } from "./byte-operator.ts";
export { cellPorts } from "./cell-ports.ts";
export type { Change, FrozenAgents, ModeEffect, Put, Removal } from "./change.ts";
export { changeLimitError } from "./change-limits.ts";
export { changeLines, lacksRuleName } from "./change-lines.ts";
export { type ClusterEdit, type ClusterEditSides, readClusterEdit } from "./cluster-edit.ts";
export { findDeniedNatsCallers } from "./cluster-paths/nats-access.ts";
export { natsPathWarning } from "./cluster-paths/nats-path.ts";
export { findClosedToNewNodes } from "./cluster-paths/new-nodes.ts";
export {
  followedRouteMerger,
  readClusterIndex,
  readClusterPolicies,
  readClusterSummary,
  withLivePolicies,
} from "./cluster-policies.ts";
export { readClusterStatus } from "./cluster-status.ts";
export {
  type CommitOutcome,
  conflictError,
  effectivePuts,
  submit,
  wireFindings,
} from "./commit.ts";
export {
  type ConfigTree,
  type GuardSetting,
  listLastApplies,
  listWrittenOwners,
  readConfigTree,
} from "./config-tree.ts";
export {
  type ConnectionEffect,
  closedByBoth,
  closesAnything,
  computeConnectionEffect,
  pastEffect,
} from "./connection-effect.ts";
export {
  commitWarnings,
  countTests,
  OVERRIDE_HINT,
  runHostTests,
  runTests,
  type TestedTree,
  testChange,
} from "./connection-tests.ts";
export { type ContainerFlow, splitContainerFlows } from "./container-flows.ts";
export { convergenceOf, hasReachedOnlineHosts } from "./convergence.ts";
export { findDanglingReferences, unmatchedSelectors } from "./dangling-references.ts";
export {
  agoText,
  deniedFlowText,
  flowPartyText,
  timesText,
  windowText,
} from "./denied-flow-text.ts";
export { ENDPOINT_STATE_TEXTS } from "./endpoint-states.ts";
export {
  type EndpointView,
  endpointPortsText,
  endpointViews,
  listClusterServices,
  unknownEndpoints,
} from "./endpoint-views.ts";
export { DEFAULT_NETWORK_FIX } from "./enforced-projects.ts";
export { enumName } from "./enum-name.ts";
export { findEssentialServices } from "./essential-services.ts";
export * from "./explain/index.ts";
export { type MatchedRule, type VerdictEnd, verdictEnds } from "./explain/verdict-ends.ts";
export * from "./filter/index.ts";
export {
  type FleetSnapshot,
  findWorkload,
  fleetModel,
  missingWorkload,
  readFleet,
  readFleetModel,
  reportInputs,
  verdictInputs,
} from "./fleet.ts";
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
} from "./flow-impact.ts";
export {
  denyRuleOf,
  type FlowRow,
  flowRowKey,
  rowKey,
  secondsToIso,
  toFlowRows,
} from "./flow-rows.ts";
export { type FlowSummaryQuery, readFlowSummary } from "./flow-summary.ts";
export {
  countOtherDenials,
  type FlowRequest,
  type OtherDenials,
  readFilteredFlows,
  readFilterFleet,
} from "./flows/filtered-flows.ts";
export { FlowDownload, type FlowSelection, type LoadedFlows } from "./flows/flow-download.ts";
export { type FlowMatchers, flowMatchers } from "./flows/flow-matchers.ts";
export { suggestPolicies } from "./flows/suggest-policies.ts";
export {
  type SuggestionQuery,
  suggestForFlows,
  suggestRulesets,
  type WithLeftOut,
} from "./flows/suggest-rulesets.ts";
export {
  type FlowListPage,
  type FlowQuery,
  listFlowPage,
  listFlows,
  namespacesSelector,
  type RecordedFlows,
} from "./flows.ts";
export {
  findFrozenAgents,
  frozenLines,
  previewFrozenAgents,
} from "./frozen-agents.ts";
export { shortHex } from "./hex.ts";
export { findHiddenChanges, findUncoveredFiles } from "./hidden-changes.ts";
export * from "./history/index.ts";
export { formatIdList } from "./id-list.ts";
export { type ChangeProgress, type ChangeWatch, isInForce } from "./in-force/change-watch.ts";
export { CommitWatch } from "./in-force/commit-watch.ts";
export type { NamedDocuments } from "./in-force/find-lacking.ts";
export { GenerationWatch } from "./in-force/generation-watch.ts";
export { ExpiryWatch, RegistryWatch, type RegistryWrite } from "./in-force/registry-watch.ts";
export type { Lack } from "./in-force/triage.ts";
export { type OwnUnit, ownUnit, unitPut } from "./inventory-unit.ts";
export {
  isRevoked,
  keptEnforcedLines,
  originText,
  sourceName,
  unregisteredAgentViews,
  type WorkloadView,
  workloadDetail,
  workloadViews,
} from "./inventory-view.ts";
export { type LayerName, type LiveFile, layerName, wireLayer } from "./live-file.ts";
export { runLiveTests } from "./live-tests.ts";
export { mayLogIn } from "./login.ts";
export { agentFacts, allowingRules, reachabilityOf } from "./matrix-facts.ts";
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
} from "./matrix-grouping.ts";
export {
  BY_ID,
  type MatrixQuery,
  type MatrixSide,
  type MatrixView,
  matrixView,
} from "./matrix-view.ts";
export {
  modeEffect,
  modeLines,
  NO_EFFECT,
  touchesInventory,
} from "./mode-effect.ts";
export {
  fileBackendText,
  findNotEnforcing,
  listNotEnforcing,
  type NotEnforcing,
} from "./not-enforcing.ts";
export { apiFailure, type CallOptions, type Operator, unwrapResponse } from "./operator.ts";
export { pendingCommitJson, pendingCommitText } from "./pending-commit.ts";
export { type PolicyReading, readPolicy } from "./policy.ts";
export { renderFacts, serviceFacts, workloadFacts } from "./problem-facts.ts";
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
export { readPrefixes } from "./read-prefixes.ts";
export { readSelector } from "./read-selector.ts";
export { latestRevision, listWorkloads, type Registry } from "./registry.ts";
export {
  fleetTestFindings,
  labelChangeSides,
  type RegistryEdit,
  workloadsAfter,
} from "./registry-edit.ts";
export { renderAll } from "./render-all.ts";
export { revisionText } from "./revision-text.ts";
export { calledAddresses, findUnlimitedEndpoints } from "./route-reach.ts";
export {
  alikePorts,
  failoverNotes,
  type RouteView,
  rankText,
  routeModelOf,
  routeView,
} from "./route-view.ts";
export { latestServerReport } from "./servers.ts";
export { listServices } from "./services.ts";
export {
  countStates,
  listStatus,
  listStatusPages,
  modeName,
  NOT_SYNCED,
  stateName,
  tryListStatus,
} from "./status.ts";
export { isStopped, shownState } from "./stopped.ts";
export {
  type FleetSummary,
  findKept,
  type HeadSummary,
  hasAlertSinks,
  latestRenderSummary,
  readFleetSummary,
  readHeadSummary,
} from "./summaries.ts";
export {
  effectiveFile,
  inventoryPath,
  type LiveConfiguration,
  type LiveTree,
  readConfiguration,
  readLiveTree,
  readTexts,
} from "./tree.ts";
export { TreeReader } from "./tree-reader.ts";
export { unmatchedText } from "./unmatched.ts";
