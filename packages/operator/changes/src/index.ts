export {
  formatFindingCounts,
  namedDocuments,
  requireAccepted,
  type SourceLocator,
} from "./commit/accepted.ts";
export type { Access, ChangeContext } from "./context.ts";
export { Checkout } from "./git/checkout.ts";
export { confirmReverts, findRevertedCommits, revertError } from "./git/reverted-commits.ts";
export { readLiveRepos, readOwners } from "./owners/applied-repos.ts";
export { Authority, foreignError, foreignLines } from "./owners/authority.ts";
export { changedPaths, indexDigests, splitKey } from "./owners/file-keys.ts";
export {
  checkAllFiles,
  checkNewFiles,
  contentsByDigest,
  type DeclaredRepo,
  folderOf,
  locateTarget,
  readDeclaredRepo,
  requireEnvironment,
  testedRepo,
  treeFiles,
} from "./repo/declared-repo.ts";
export { asOperatorError } from "./repo/failure.ts";
export type { GateOptions } from "./repo/gates.ts";
export {
  checkDigest,
  findRefusals,
  hiddenChanges,
  isEmptied,
  uncoveredFiles,
} from "./repo/gates.ts";
export { type LastApply, sequenceOf } from "./repo/last-apply.ts";
export { definitionsIn } from "./repo/live-documents.ts";
export type { ChosenProfile } from "./repo/live-snapshot.ts";
export {
  commitName,
  type LiveSnapshot,
  readCommit,
  readLive,
  runIdAfter,
} from "./repo/live-snapshot.ts";
export { makePlan, type PlanResult } from "./repo/make-plan.ts";
export { listTargets, missingTargetError } from "./repo/missing-target.ts";
export { findOtherEnvironments } from "./repo/other-environments.ts";
export { overlayWarnings } from "./repo/overlay-warnings.ts";
export { findRedundantOverlays, hiddenRevocationError } from "./repo/overlays.ts";
export { planBeforeAfter } from "./repo/plan-before-after.ts";
export { planChange } from "./repo/plan-change.ts";
export { findPlanRefusals } from "./repo/plan-refusals.ts";
export { type DriftConflict, pullDrift } from "./repo/pull-drift.ts";
export { chooseLiveGateway, readPullSource } from "./repo/pull-source.ts";
export {
  findRollbackTarget,
  ownerHint,
  planRollback,
  type RollbackTarget,
} from "./repo/rollback-plan.ts";
export { warningsWithShadowed } from "./repo/shadow-warnings.ts";
export { NO_GIT, uncheckedText } from "./repo/stale-check.ts";
