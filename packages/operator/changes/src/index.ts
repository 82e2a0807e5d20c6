export { findRefusals, firstRefusal } from "./checks/refusals.ts";
export {
  isGuardRule,
  requireAccepted,
  type SourceLocator,
} from "./commit/accepted.ts";
export {
  type ChangeDraft,
  type CommitOptions,
  namedOf,
  toChange,
  withDriftReason,
} from "./commit/draft.ts";
export { makeChange, type Outcome } from "./commit/make-change.ts";
export type { Access, ChangeContext } from "./context.ts";
export { formatFindingCounts } from "./finding-counts.ts";
export { Checkout } from "./git/checkout.ts";
export { findRevertedCommits, readReverts } from "./git/reverted-commits.ts";
export { type GroupMode, planGroupMode } from "./modes/group-mode.ts";
export { readLiveRepos, readOwners } from "./owners/applied-repos.ts";
export { foreignLines } from "./owners/authority.ts";
export { indexDigests, splitKey } from "./owners/file-keys.ts";
export { checkRegistryEdit } from "./registry/check-edit.ts";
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
export { type LastApply, sequenceOf } from "./repo/last-apply.ts";
export { definitionsIn } from "./repo/live-documents.ts";
export type { ChosenProfile } from "./repo/live-snapshot.ts";
export {
  commitName,
  type LiveSnapshot,
  readCommit,
  readLive,
} from "./repo/live-snapshot.ts";
export { makePlan, type PlanResult } from "./repo/make-plan.ts";
export { listTargets, missingTargetError } from "./repo/missing-target.ts";
export { findOtherEnvironments } from "./repo/other-environments.ts";
export { overlayWarnings } from "./repo/overlay-warnings.ts";
export { findRedundantOverlays } from "./repo/overlays.ts";
export { planChange } from "./repo/plan-change.ts";
export { hiddenChanges, isEmptied, uncoveredFiles } from "./repo/plan-effects.ts";
export { type DriftConflict, pullDrift } from "./repo/pull-drift.ts";
export { chooseLiveGateway, readPullSource } from "./repo/pull-source.ts";
export { comparePlan, draftRepo, isLedgerCurrent, nextLedger } from "./repo/repo-draft.ts";
export { reviewPlan } from "./repo/review-plan.ts";
export {
  findRollbackTarget,
  ownerHint,
  planRollback,
  type RollbackTarget,
} from "./repo/rollback-plan.ts";
export { warningsWithShadowed } from "./repo/shadow-warnings.ts";
export { NO_GIT, uncheckedText } from "./repo/stale-check.ts";
