import type { SourcePatch } from "./patch-sources.ts";
import { MARKER_LIFE_MS } from "./schedule/markers.ts";

/**
 * Overrides the partition count. Fewer partitions exercise the same code with a fraction of the
 * messages that 64 slots per service need.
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

/**
 * Makes readers forget removed workloads within a run. With many partitions, few workloads share
 * one, so no later record would push a tombstone out.
 */
export function shortTombstones(partitions: number): SourcePatch[] {
  const file = "packages/runtime/streams/src/versions/head-table.ts";
  return [
    { file, find: "TOMBSTONE_TTL_MS = 7 * 24 * 3_600_000;", replace: "TOMBSTONE_TTL_MS = 10_000;" },
    {
      file,
      find: "MAX_TOMBSTONES = 1_000;",
      replace: `MAX_TOMBSTONES = ${partitions > 4 ? 0 : 1};`,
    },
  ];
}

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
