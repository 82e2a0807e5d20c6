import type { LiveTrees } from "@ringwall/declared";
import { findOperatorOnly, findOutOfScope, readTree, readVersions } from "@ringwall/policy";
import type { ChangeContext } from "../context.ts";
import { splitKey } from "../owners/file-keys.ts";
import { treeFiles } from "./declared-repo.ts";

/** Returns those keys of live files that are outside the scope of the command's credentials. */
export function findOutOfReach(
  context: ChangeContext,
  live: LiveTrees,
  keys: readonly string[],
): string[] {
  const scope = keys.length === 0 ? undefined : context.access().scope;
  if (scope === undefined) return [];
  const files = treeFiles(live);
  const { configuration } = readTree(files);
  const hidden = files.filter(({ layer, path }) => layer === "core" && live.environment.has(path));
  const versions = readVersions({ before: configuration, after: configuration, files: hidden });
  const paths = keys.map((key) => splitKey(key).path);
  const outside = [
    ...findOperatorOnly(paths, versions),
    ...findOutOfScope(paths, { scope, versions, ownsUnused: () => false }),
  ];
  const restricted = new Set(outside.map(({ path }) => path));
  return keys.filter((key) => restricted.has(splitKey(key).path));
}
