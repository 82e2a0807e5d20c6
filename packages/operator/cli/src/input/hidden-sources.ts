import type { FindingLine } from "@ringwall/basics";
import { findHiddenChanges, type LiveTree, type Put } from "@ringwall/client";
import { documentText } from "@ringwall/policy";
import type { Sources } from "./read-sources.ts";

/**
 * Returns an error for each core document of the input that a live overlay hides, even if it is
 * stored already. If the input has the overlay too, as a whole repo does, the author knows of it: a
 * core document among the `changed` ones then gets a warning.
 */
export function hiddenFindings(
  tree: LiveTree,
  { puts, origins }: Sources,
  changed: readonly Put[],
): FindingLine[] {
  const changedCore = new Set(findHiddenChanges(tree.files, { puts: changed, removals: [] }));
  return findHiddenChanges(tree.files, { puts, removals: [] }).flatMap((path) => {
    const warning = origins.has(`environment/${path}`);
    if (warning && !changedCore.has(path)) return [];
    const { file = path, lineOffset = 0 } = origins.get(`core/${path}`) ?? {};
    const fix = warning ? "" : "; change the overlay instead, or use `apply --repo`";
    const message = `this has no effect: the environment's overlay hides the base's ${documentText(path)}${fix}`;
    return [{ file, line: lineOffset + 1, path: "", rule: "hidden", message, warning }];
  });
}
