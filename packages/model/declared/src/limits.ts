import { YAML_LIMITS } from "@ringwall/text-formats";

/** Limits of declared trees, checked where a tree or file enters. Sizes are in bytes. */
export const LIMITS = {
  /** Number of files in a tree. */
  files: 100_000,
  /** Size of one file. */
  fileBytes: 16 * 1024 * 1024,
  /** Total size of a tree. */
  treeBytes: 512 * 1024 * 1024,
  /** Folder nesting depth. */
  folderDepth: 128,
  /** Nesting of a JSON file, in objects and arrays. */
  jsonDepth: 128,
  /** Size of a ledger. */
  ledgerBytes: 8 * 1024 * 1024,
  /** Size of a manifest or target file. */
  manifestBytes: 1024 * 1024,
  /** Nesting of a manifest or target. */
  manifestDepth: YAML_LIMITS.depth,
  /** Iterations in which a pull must converge. */
  pullRounds: 8,
  /** Longest path accepted by the legacy Windows APIs, in UTF-16 code units. */
  windowsPath: 259,
} as const;
