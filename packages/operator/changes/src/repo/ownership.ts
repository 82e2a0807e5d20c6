/** Places a repo on this machine among the owners of a control plane. */
import { OperatorError } from "@ringwall/basics";
import type { ConfigTree } from "@ringwall/client";
import type { LiveTrees, Target } from "@ringwall/declared";
import type { ChangeContext } from "../context.ts";
import type { Checkout } from "../git/checkout.ts";
import { type AppliedRepo, readLiveRepos, readOwnersWith } from "../owners/applied-repos.ts";
import { Authority } from "../owners/authority.ts";
import { effectiveContent } from "../owners/file-keys.ts";

/** What identifies a repo on this machine. */
export interface LocalRepo {
  readonly root: string;
  readonly target: Target;
  readonly declared: LiveTrees;
  readonly checkout: Checkout | undefined;
}

/** The applied repos, from the view of one. */
export interface Ownership {
  /** Undefined before the repo's first apply. After a rename, the ledger has the former name. */
  readonly own: AppliedRepo | undefined;
  readonly others: readonly AppliedRepo[];
  readonly authority: Authority;
}

/** Options of `readOwnership`. */
export interface OwnershipOptions {
  /** The values of `--owner`. */
  readonly owner?: readonly string[];
  /** Waiting needs the last owners of deleted documents. */
  readonly wait?: boolean;
}

/**
 * Finds the local repo among the applied ones by its name. A new name that takes over all documents
 * of a named repo is a rename. Throws OperatorError `refused` if another repo has the name.
 */
export async function readOwnership(
  context: ChangeContext,
  config: ConfigTree,
  local: LocalRepo,
  { owner: named = [], wait }: OwnershipOptions = {},
): Promise<Ownership> {
  const operator = await context.operator();
  const { gateway } = local.target;
  const repos = await readLiveRepos(operator, config);
  const owners = await readOwnersWith(operator, config.commit, repos, wait === true);
  const isRenamed = ({ ledger }: AppliedRepo): boolean => {
    if (!named.includes(ledger.gateway)) return false;
    const files = config.files.filter(({ path }) => owners.ownerOf(path)?.name === ledger.gateway);
    return files.length > 0 && files.every(({ path }) => effectiveContent(local.declared, path));
  };
  const namesake = repos.find(({ ledger }) => ledger.gateway === gateway);
  if (!named.includes(gateway)) await checkSameHistory(namesake, local);
  const own = namesake ?? repos.find(isRenamed);
  const others = repos.filter((each) => each !== own);
  const { signer } = context.access();
  const repo = own?.ledger.gateway ?? gateway;
  return { own, others, authority: new Authority(owners, { signer, repo, named }) };
}

async function checkSameHistory(
  applied: AppliedRepo | undefined,
  { checkout, target: { gateway } }: LocalRepo,
): Promise<void> {
  const { gitRoot = "", author } = applied?.commit ?? {};
  if (gitRoot === "" || checkout === undefined) return;
  if ((await checkout.contains(gitRoot)) || (await checkout.isShallow())) return;
  throw new OperatorError("refused", `another repo has the name ${gateway}`, {
    lines: [
      `${author} applied it from a Git history that began with ${gitRoot.slice(0, 12)}.`,
      `If you have rewritten that history, apply once with --owner ${gateway}.`,
    ],
    hint: `rename the folder gateways/${gateway}, and change the name in targets/`,
    data: { sameName: { repo: gateway, gitRoot } },
  });
}

/**
 * True if a live document is another owner's concern alone. Naming a repo never makes its other
 * documents the concern of this one, so that no apply can delete them.
 */
export function isForeign(authority: Authority, declared: LiveTrees, path: string): boolean {
  const owner = authority.otherOwnerOf(path);
  if (owner === undefined || effectiveContent(declared, path) !== undefined) return false;
  return owner.kind === "repo" || !authority.names(owner);
}
