export {
  DataDirectoryReader,
  type DataSnapshot,
  type DataWrite,
  LEDGER_FILE,
  writeDataDirectory,
} from "./data-directory.ts";
export type { SwapStep } from "./folder-swap.ts";
export { type FolderSnapshot, mayBeFolder, readFolder } from "./read-folder.ts";
export {
  hasDeclaredFiles,
  type RepoSnapshot,
  type RepoWrite,
  readRepo,
  readRepoManifest,
  readRepoTarget,
  writeRepo,
  writeRepoFiles,
} from "./repo.ts";
export { findUnusedOverlays } from "./unused-overlays.ts";
