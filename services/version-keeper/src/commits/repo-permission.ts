import type { Sender, Task } from "@ringwall/actor";
import { type Configuration, readPath } from "@ringwall/policy";
import { keyOf, type TreeChange } from "@ringwall/streams";
import { type CommitRequest, Layer, toHex } from "@ringwall/wire";
import type { PermissionDeps } from "./document-versions.ts";
import { findLastApplies } from "./repo-applies.ts";
import { checkScopePermission } from "./scope-permission.ts";
import { readStoredLedger } from "./stored-ledger.ts";
import { readOwners } from "./written-owners.ts";

/**
 * An author with a scope may apply only a repo whose documents are within it. Otherwise the author
 * could claim another team's documents, or make that team's pipeline forget its drift. Throws
 * ApiFailure `denied` and EffectFailed.
 */
export function* checkRepoPermission(
  deps: PermissionDeps,
  sender: Sender,
  { repo, formerRepo, ledgerSha256 }: CommitRequest,
  change: TreeChange,
  after: Configuration,
): Task<void> {
  if (sender.scope === undefined || repo === "") return;
  const { log } = deps.context.config;
  const applies = yield* findLastApplies(deps.blobs, log);
  function* pathsIn(ledger = ""): Task<Set<string>> {
    const files = (yield* readStoredLedger(deps.blobs, ledger))?.files ?? [];
    return new Set(files.map((key) => key.slice(key.indexOf("/") + 1)));
  }
  const claimed = yield* pathsIn(toHex(ledgerSha256));
  const listed = [
    ...(yield* pathsIn(applies.get(repo)?.ledgerSha256)),
    ...(yield* pathsIn(applies.get(formerRepo)?.ledgerSha256)),
  ];
  // A document that another repo has taken over may have left the scope since.
  const owners = yield* readOwners(deps.blobs, log);
  const former = new Set(
    listed.filter((path) => [repo, formerRepo].includes(owners.ownerOf(path)?.name ?? repo)),
  );
  // A team keeps its service or address group when another team starts to use it.
  const isKeptDefinition = (path: string) =>
    claimed.has(path) &&
    former.has(path) &&
    ["Service", "AddressGroup"].includes(readPath(path)?.kind ?? "");
  const isLive = (path: string) =>
    [Layer.CORE, Layer.ENVIRONMENT].some((layer) => log.tree.get(keyOf(layer, path)) !== undefined);
  const paths = [...new Set([...claimed, ...former])].filter(
    (path) => isLive(path) && !isKeptDefinition(path),
  );
  yield* checkScopePermission(deps, sender, paths, change, after);
}
