import type { LiveFile } from "@ringwall/client";
import type { Content, Layer, LiveTrees } from "@ringwall/declared";
import { toHex } from "@ringwall/wire";

/** Digests in hex, by `<layer>/<path>`, the key under which a ledger lists a file. */
export type Digests = ReadonlyMap<string, string>;

/** Both layers, the one that takes precedence last. */
export const LAYERS: readonly Layer[] = ["core", "environment"];

/** Splits a key into its layer and path. */
export function splitKey(key: string): { readonly layer: Layer; readonly path: string } {
  const slash = key.indexOf("/");
  const layer = key.slice(0, slash) === "core" ? "core" : "environment";
  return { layer, path: key.slice(slash + 1) };
}

/** Returns the file with this key. */
export function fileAt(trees: LiveTrees, key: string): Content | undefined {
  const { layer, path } = splitKey(key);
  return trees[layer].get(path);
}

/** Returns the copy of a document that is in effect. */
export function effectiveContent(trees: LiveTrees, path: string): Content | undefined {
  return trees.environment.get(path) ?? trees.core.get(path);
}

/** Returns the digest of the copy of a document that is in effect. */
export function effectiveDigest(digests: Digests, path: string): string | undefined {
  return digests.get(`environment/${path}`) ?? digests.get(`core/${path}`);
}

/** Returns the files whose keys pass a test. */
export function filterTrees(trees: LiveTrees, keep: (key: string) => boolean): LiveTrees {
  const filter = (layer: Layer) =>
    new Map([...trees[layer]].filter(([path]) => keep(`${layer}/${path}`)));
  return { core: filter("core"), environment: filter("environment") };
}

/** Indexes the digests of a commit's files. */
export function indexDigests(files: readonly LiveFile[]): Digests {
  return new Map(files.map(({ layer, path, sha256 }) => [`${layer}/${path}`, toHex(sha256)]));
}

/** Returns the paths at which two commits differ, in either layer. */
export function changedPaths(a: readonly LiveFile[], b: readonly LiveFile[]): ReadonlySet<string> {
  const [first, second] = [indexDigests(a), indexDigests(b)];
  const keys = [...first.keys(), ...second.keys()];
  return new Set(
    keys.filter((key) => first.get(key) !== second.get(key)).map((key) => splitKey(key).path),
  );
}
