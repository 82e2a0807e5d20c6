import type { SourcePatch } from "./patch-sources.ts";

/**
 * Overrides the partition count. Fewer partitions exercise the same code with a fraction of the
 * messages that 64 slots per service need.
 */
export function partitionsPatch(partitions: number): SourcePatch {
  return {
    file: "packages/streams/src/names.ts",
    find: "export const PARTITIONS = 64;",
    replace: `export const PARTITIONS: number = ${partitions};`,
  };
}

/**
 * Caches parsed documents by layer, path and text, across all services and seeds in the process.
 */
export const READ_ONCE: SourcePatch = {
  file: "packages/policy/src/documents/policy-tree.ts",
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
