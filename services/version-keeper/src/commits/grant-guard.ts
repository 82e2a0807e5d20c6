/**
 * A grant belongs to the control plane. A file may be older than the grant's end, so no apply touches a grant,
 * and a rollback can only shorten or remove one. A check in the CLI would miss other clients of the protocol.
 */
import { type Configuration, type Finding, grantsByPath, lengthenedGrants } from "@ringwall/policy";
import { layerName, type TreeChange } from "@ringwall/streams";
import type { CommitRequest } from "@ringwall/wire";
import { changedPaths } from "./permissions.ts";

/** Returns an error for each grant that a client's commit may not change. */
export function guardGrants(
  { appliesFiles, repo, restores }: Pick<CommitRequest, "appliesFiles" | "repo" | "restores">,
  change: TreeChange,
  [before, after]: readonly [Configuration, Configuration],
): Finding[] {
  const isApply = appliesFiles || repo !== "";
  if (!isApply && restores.length === 0) return [];
  const paths = isApply ? new Set(changedPaths(change)) : lengthenedGrants(before, after);
  return [...paths].flatMap((path): Finding[] => {
    const grant = grantsByPath(after).get(path) ?? grantsByPath(before).get(path);
    if (grant === undefined) return [];
    const put = change.puts.find((each) => each.path === path);
    const message = isApply
      ? `${grant.spec.name} is a grant, which only \`ringwall allow\` writes; remove the document, or give it another name`
      : `a rollback does not bring back or extend grant ${grant.id}; use \`ringwall allow\``;
    return [{ file: put ? `${layerName(put)}/${path}` : path, path: "", rule: "grant", message }];
  });
}

/** Returns an override for a change that only ends grants. A test that needs one would fail at its deadline anyway. */
export function overrideToEnd(change: TreeChange, head: Configuration | undefined): string {
  const isEnd = (path: string) => head !== undefined && grantsByPath(head).has(path);
  const isOnlyEnds =
    change.puts.length === 0 && change.deletes.length > 0 && changedPaths(change).every(isEnd);
  return isOnlyEnds ? "it only ends a grant" : "";
}
