export {
  ALWAYS_ACCEPT_FACT,
  type AlwaysAcceptPort,
  type AlwaysAcceptReport,
  alwaysAcceptPorts,
  alwaysAcceptReport,
  readAlwaysAccept,
  tryListStatus,
  unknownPortsText,
} from "./always-accept.ts";
export { authorText } from "./author-text.ts";
export { getBlob, mapParallel, putBack, sha256 } from "./blobs.ts";
export { ByteOperator } from "./byte-operator.ts";
export type { Change, ModeEffect, Put, Removal } from "./change.ts";
export {
  type CommitOutcome,
  conflictError,
  effectivePuts,
  submit,
  wireFindings,
} from "./commit.ts";
export { type CommitTrace, type TracedWorkload, traceCommit } from "./commit-trace.ts";
export { commitsNewestFirst, type FoundCommit, findCommit, idOf } from "./commits.ts";
export { type ConfigTree, readConfigTree } from "./config-tree.ts";
export {
  type ConnectionEffect,
  connectionEffect,
  connectionsOf,
  pastEffect,
} from "./connection-effect.ts";
export {
  countTests,
  OVERRIDE_HINT,
  runHostTests,
  runTests,
  type TestedTree,
  testsOf,
} from "./connection-tests.ts";
export {
  type ConnectionVerdict,
  connectionVerdict,
  hasNeverEnforced,
} from "./connection-verdict.ts";
export { convergenceOf } from "./convergence.ts";
export { count } from "./count.ts";
export { enumName } from "./enum-name.ts";
export {
  type FindingLine,
  messageOf,
  OperatorError,
  type OperatorErrorCode,
  type OperatorErrorDetails,
} from "./errors.ts";
export { type Estate, findWorkload, missingWorkload, readEstate } from "./estate.ts";
export { type FlowQuery, listFlows, type RecordedFlows } from "./flows.ts";
export { harmless } from "./harmless.ts";
export { shortHex } from "./hex.ts";
export {
  keptLines,
  originText,
  sourceName,
  strangers,
  type WorkloadView,
  workloadViews,
} from "./inventory-view.ts";
export { type LayerName, type LiveFile, layerName, wireLayer } from "./live-file.ts";
export { looseEnds, unmatchedSelectors } from "./loose-ends.ts";
export {
  BY_ID,
  cellPorts,
  type MatrixQuery,
  type MatrixSide,
  type MatrixView,
  matrixView,
} from "./matrix-view.ts";
export {
  confirmClosed,
  listed,
  modeLines,
  modesOf,
  NO_EFFECT,
  touchesInventory,
} from "./mode-effect.ts";
export { accepted, apiFailure, type CallOptions, type Operator } from "./operator.ts";
export { type PolicyReading, readPolicy } from "./policy.ts";
export { READING_STREAMS, READING_VERBS } from "./reading-verbs.ts";
export { listWorkloads, type Registry } from "./registry.ts";
export { type RouteView, rankText, routeView } from "./route-view.ts";
export { ruleNames, withRuleNames } from "./rule-names.ts";
export {
  isSafe,
  recordedEffect,
  type Seen,
  type SeenEffect,
  seenEffect,
  seenOf,
} from "./seen-effect.ts";
export { environmentFor, listServices } from "./services.ts";
export { type Sides, sidesAround } from "./sides.ts";
export { countStates, listStatus, modeName, stateName } from "./status.ts";
export { clockText, timeText } from "./time.ts";
export {
  effectiveFile,
  inventoryPath,
  type LiveConfiguration,
  type LiveTree,
  readConfiguration,
  readLiveTree,
  readTexts,
} from "./tree.ts";
export { unmatchedText } from "./unmatched.ts";
export { isoTime, waitingJson, waitingText } from "./waiting.ts";
export {
  type Filtered,
  parseFilter,
  passesFilter,
  type WorkloadFilter,
} from "./workload-filter.ts";
