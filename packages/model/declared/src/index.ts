export { MaskedText } from "./diff/masked-text.ts";
export { type DiffFile, unifiedDiff } from "./diff/unified-diff.ts";
export { DeclaredError, type DeclaredErrorCode } from "./errors.ts";
export { type Finding, type FindingCode, SECRET_CODES } from "./finding.ts";
export { type JsonFormat, jsonFormat } from "./json/json-format.ts";
export { LIMITS } from "./limits.ts";
export type { Os } from "./lints/names.ts";
export {
  ExcludedProviders,
  leaveOutProblem,
  MANIFEST_FILE,
  MANIFEST_FILES,
  type Manifest,
  readManifest,
  writeManifest,
} from "./manifest/manifest.ts";
export { environmentProblem, readTarget, type Target, writeTarget } from "./manifest/target.ts";
export { withTypeRules } from "./manifest/type-rules.ts";
export { firstDifference } from "./plan/difference.ts";
export { type Ledger, readLedger, writeLedger } from "./plan/ledger.ts";
export { hasOwner, type Owner, Owners, ownerText, type Signer } from "./plan/owners.ts";
export {
  type Drift,
  isSame,
  type Plan,
  type PlanEntry,
  type PlanInput,
  type PlannedFile,
  type PlannedPut,
  type PlanStatus,
  plan,
} from "./plan/plan.ts";
export { isTagType, keepsLayers, type Profile } from "./profile/profile.ts";
export { IGNITION, PROFILES, RINGWALL } from "./profile/profiles.ts";
export { keepLocalForms } from "./pull/keep-local-forms.ts";
export {
  type PullInput,
  type PullResult,
  pull,
  type SkippedUnit,
  type SkipReason,
} from "./pull/pull.ts";
export { generateManifest, inScope, type Scoped } from "./pull/scope.ts";
export { isKeepFile } from "./render/collect.ts";
export {
  layeredRender,
  layeredTree,
  type Rendered,
  type RenderInput,
  render,
} from "./render/render.ts";
export { Content } from "./tree/content.ts";
export { DOCUMENT_EXTENSION, storedContent, storedPath } from "./tree/document-file.ts";
export { isIgnoredFile, isSidecarName } from "./tree/ignored-files.ts";
export { lineEndForms, withDigest } from "./tree/line-ends.ts";
export { collectionPath, parseRepoPath, repoPath, typeOf } from "./tree/mapping.ts";
export { compareBytes, folderAbove, isRelPath, relPathProblem, sortPaths } from "./tree/path.ts";
export {
  EMPTY_TREE,
  type Layer,
  type LiveTrees,
  orderedTree,
  type Tree,
  treeDigest,
  treeOf,
} from "./tree/tree.ts";
export { type Unit, unitKeys, unitsOf } from "./tree/units.ts";
export { mintUuid } from "./uuid/mint.ts";
