import type { SourcePatch } from "./patch-sources.ts";
import { MARKER_LIFE_MS } from "./schedule/markers.ts";

/**
 * Overrides the partition count. Fewer partitions exercise the same code with a fraction of the
 * messages that the 64 slots of a registrar need.
 */
export function partitionsPatch(partitions: number): SourcePatch {
  return {
    file: "packages/wire/src/node/partition.ts",
    find: "export const PARTITIONS = 64;",
    replace: `export const PARTITIONS: number = ${partitions};`,
  };
}

/** Makes REGISTRY's removal markers expire within a run. */
export const SHORT_MARKERS: SourcePatch = {
  file: "packages/runtime/streams/src/registry/registry-values.ts",
  find: "export const MARKER_TTL_MS = 24 * 3_600_000;",
  replace: `export const MARKER_TTL_MS = ${MARKER_LIFE_MS};`,
};

const HEAD_TABLE = "packages/runtime/streams/src/versions/head-table.ts";

/** Makes readers forget removed workloads within a run. */
export const SHORT_TOMBSTONES: readonly SourcePatch[] = [
  {
    file: HEAD_TABLE,
    find: "TOMBSTONE_TTL_MS = 7 * 24 * 3_600_000;",
    replace: "TOMBSTONE_TTL_MS = 10_000;",
  },
  { file: HEAD_TABLE, find: "MAX_TOMBSTONES = 64_000;", replace: "MAX_TOMBSTONES = 1;" },
];

/** Splits batches, epochs and checkpoints after four entries, as a large fleet's are split. */
export const SMALL_RECORDS: SourcePatch = {
  file: "packages/runtime/streams/src/versions/version-records.ts",
  find: "const ENTRY_BYTES = 120;",
  replace: "const ENTRY_BYTES = 120_000;",
};

/**
 * Caches parsed documents by layer, path and text, across all services and seeds in the process.
 */
export const READ_ONCE: SourcePatch = {
  file: "packages/model/policy/src/documents/policy-tree.ts",
  find: "function readEntry(layer: LayerName, path: string, text: string): TreeEntry {",
  replace: `const entries = new Map<string, TreeEntry>();

function readEntry(layer: LayerName, path: string, text: string): TreeEntry {
  const key = layer + " " + path + " " + text;
  const entry = entries.get(key) ?? readAnew(layer, path, text);
  entries.set(key, entry);
  return entry;
}

function readAnew(layer: LayerName, path: string, text: string): TreeEntry {`,
};
