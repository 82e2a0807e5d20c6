export {
  DataDirectoryReader,
  type DataSnapshot,
  type DataWrite,
  LEDGER_FILE,
  writeDataDirectory,
} from "./data-directory.ts";
export type { SwapStep } from "./folder-swap.ts";
export { type FolderSnapshot, readFolder } from "./read-folder.ts";
export {
  hasDeclaredFiles,
  type RepoSnapshot,
  type RepoWrite,
  readRepo,
  readRepoManifest,
  readRepoTarget,
  writeRepo,
} from "./repo.ts";
export { findUnusedOverlays } from "./unused-overlays.ts";
