/** Grants belong to the control plane. A repo neither sees nor declares them, and a rollback revives none. */
import { type LiveFile, type Operator, readParsedFiles } from "@ringwall/client";
import type { LiveTrees } from "@ringwall/declared";
import {
  type Configuration,
  grantsByPath,
  isGrantPath,
  lengthenedGrants,
  readTree,
} from "@ringwall/policy";
import { LAYERS } from "../owners/file-keys.ts";

/** Leaves the grants out of a commit's files. An ordinary ruleset with such a name stays. */
export async function withoutGrants(
  operator: Operator,
  files: readonly LiveFile[],
): Promise<readonly LiveFile[]> {
  const named = files.filter(({ path }) => isGrantPath(path));
  if (named.length === 0) return files;
  const grants = grantsByPath((await readParsedFiles(operator, named)).configuration);
  return files.filter(({ path }) => !grants.has(path));
}

/** Returns the paths of the grants among some files. */
export function grantPathsIn(trees: LiveTrees): string[] {
  return [...grantsByPath(readGrants(trees)).keys()];
}

/**
 * Returns the paths of the grants that a rollback from `now` to `then` leaves alone. Those are all, apart from
 * the ones that it removes or shortens by taking back their own commit, which changed the paths in `own`.
 */
export function grantsToLeave(
  now: LiveTrees,
  then: LiveTrees,
  own: ReadonlySet<string>,
): Set<string> {
  const [present, former] = [readGrants(now), readGrants(then)];
  const all = [...grantsByPath(present).keys(), ...grantsByPath(former).keys()];
  return new Set([...all.filter((path) => !own.has(path)), ...lengthenedGrants(present, former)]);
}

function readGrants(trees: LiveTrees): Configuration {
  const files = LAYERS.flatMap((layer) =>
    [...trees[layer]]
      .filter(([path]) => isGrantPath(path))
      .map(([path, content]) => ({ layer, path, text: content.text() ?? "" })),
  );
  return readTree(files).configuration;
}
