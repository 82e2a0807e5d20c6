/** The documents that an apply would take from another owner or give up, and the gates for them. */
import { OperatorError } from "@ringwall/basics";
import { count, findCommit, idOf, type Operator, readConfigTree } from "@ringwall/client";
import { folderAbove, inScope, type LiveTrees } from "@ringwall/declared";
import { documentText } from "@ringwall/policy";
import type { CommitSummary } from "@ringwall/wire";
import type { Checkout } from "../git/checkout.ts";
import { type ForeignDocument, foreignLines, ownerFlags } from "../owners/authority.ts";
import { changedPaths, effectiveContent, fileAt, splitKey } from "../owners/file-keys.ts";
import type { DeclaredRepo } from "./declared-repo.ts";
import { sequenceOf } from "./last-apply.ts";
import type { LiveSnapshot } from "./live-snapshot.ts";
import type { Ownership } from "./ownership.ts";

/** What an apply does to ownership. */
export interface HandOvers {
  /** Declared documents that the apply takes over from the owners that `--owner` names. */
  readonly taken: readonly ForeignDocument[];
  /** Keys of the repo's files that stay live without it, because the manifest now leaves them out. */
  readonly released: readonly string[];
  /** The name under which this checkout was applied before, if that repo's documents stay its own. */
  readonly formerName?: string | undefined;
  /** The reasons to refuse the apply. */
  readonly refusals: readonly OperatorError[];
}

/** The hand-overs of a data directory, which has one repo. */
export const NO_HAND_OVERS: HandOvers = { taken: [], released: [], refusals: [] };

interface HandOverInput extends Ownership {
  readonly repo: DeclaredRepo;
  readonly reading: LiveSnapshot;
  readonly checkout: Checkout | undefined;
  readonly isSnapshot: boolean;
}

/** Compares what a repo declares with what it owns. */
export async function findHandOvers(operator: Operator, input: HandOverInput): Promise<HandOvers> {
  const { repo, reading, own, authority } = input;
  const declared = repo.rendered.layers;
  const foreign = authority.findForeign(repo.rendered.tree.keys());
  const taken = foreign.filter(({ owner }) => authority.names(owner));
  const managed = inScope(reading.live, repo).live;
  const listed = own?.ledger.files ?? [];
  const isLeftOut = (key: string) => folderAbove(splitKey(key).path, repo.manifest.leaveOut);
  const released = listed.filter((key) => fileAt(reading.live, key) && isLeftOut(key));
  const isRemoved = (path: string) =>
    effectiveContent(managed, path) && !effectiveContent(declared, path);
  const removed = listed.map((key) => splitKey(key).path).filter(isRemoved);
  const formerName = await findFormerName(input);
  const lacking = [...managed.core.keys(), ...managed.environment.keys()].filter(isRemoved);
  const refusals = [
    contestedError(authority.withoutNamed(foreign), declared, formerName),
    unremovedError(authority.findForeign(removed)),
    partialRenameError(
      authority
        .findForeign(formerName === undefined ? [] : lacking)
        .filter(({ owner }) => owner.name === formerName && authority.names(owner)),
    ),
    await unconfirmedError(operator, input),
  ].filter((each) => each !== undefined);
  return { taken, released, formerName, refusals };
}

/** Git cannot tell a renamed repo from a copy, so this name only words the advice and the refusals. */
async function findFormerName({
  own,
  others,
  repo: { root, target },
  checkout,
}: HandOverInput): Promise<string | undefined> {
  for (const { ledger, commit } of own === undefined ? others : []) {
    const { revision = "" } = commit ?? {};
    const had = await checkout?.hadGateway(revision, root, target.environment, ledger.gateway);
    if (had && ledger.files.length > 0) return ledger.gateway;
  }
  return undefined;
}

function contestedError(
  documents: readonly ForeignDocument[],
  declared: LiveTrees,
  formerName: string | undefined,
): OperatorError | undefined {
  if (documents.length === 0) return undefined;
  const contested = documents.map(({ path, owner }) => ({
    path: `${declared.environment.has(path) ? "environment" : "core"}/${path}`,
    repo: owner.kind === "repo" ? owner.name : "",
    owner,
  }));
  const flags = ownerFlags(documents);
  const otherwise = documents.every(({ owner }) => owner.name === formerName)
    ? `if this is the repo ${formerName} under a new name, add ${flags}`
    : `if the owner hands them over, add ${flags}`;
  return new OperatorError(
    "refused",
    `the repo declares ${count(documents.length, "document")} of another owner`,
    {
      lines: foreignLines(documents),
      hint: `rename or remove yours; ${otherwise}`,
      data: { contested },
    },
  );
}

function unremovedError(documents: readonly ForeignDocument[]): OperatorError | undefined {
  const [first] = documents;
  if (first === undefined) return undefined;
  const folder = first.path.slice(0, first.path.lastIndexOf("/"));
  return new OperatorError(
    "refused",
    `removing ${count(documents.length, "document")} has no effect, because of a new owner`,
    {
      lines: foreignLines(documents),
      hint: `ask the owner to delete them, or say in the manifest that they stay: leave_out: [${folder}]`,
      data: { unremoved: documents },
    },
  );
}

function partialRenameError(documents: readonly ForeignDocument[]): OperatorError | undefined {
  if (documents.length === 0) return undefined;
  return new OperatorError(
    "refused",
    `the renamed repo lacks ${count(documents.length, "document")}, which would stay live`,
    {
      lines: foreignLines(documents),
      hint: "apply the rename first and remove them afterwards, or list them in the manifest's leave_out",
      data: { unremoved: documents },
    },
  );
}

/** An automatic rollback cannot be refused, so another team's documents change hands only after it. */
async function unconfirmedError(
  operator: Operator,
  { repo, reading, own, others, authority, isSnapshot }: HandOverInput,
): Promise<OperatorError | undefined> {
  const waiting = reading.config?.waiting?.commit;
  if (waiting === undefined || isSnapshot) return undefined;
  const name = own?.ledger.gateway ?? repo.target.gateway;
  const isAlike = (commit: CommitSummary | undefined) => (commit?.scope ?? "") === waiting.scope;
  const isOwnTeam =
    waiting.repo === ""
      ? waiting.scope === authority.signer.scope && !others.some(({ commit }) => isAlike(commit))
      : waiting.repo === name;
  const adopted = [...repo.rendered.tree.keys()].filter(
    (path) => authority.owners.ownerOf(path)?.name !== name,
  );
  if (isOwnTeam || adopted.length === 0) return undefined;
  const { parent } = await findCommit(operator, `${sequenceOf(waiting)}`);
  const filesAt = async (commit: CommitSummary | undefined) =>
    commit === undefined ? [] : (await readConfigTree(operator, idOf(commit))).files;
  const pending = changedPaths(await filesAt(parent), await filesAt(waiting));
  const paths = adopted.filter((path) => pending.has(path));
  if (paths.length === 0) return undefined;
  return new OperatorError(
    "refused",
    `commit ${sequenceOf(waiting)} by ${waiting.author} awaits confirmation, and its rollback would change ${count(paths.length, "declared document")}`,
    {
      lines: paths.map(documentText),
      hint: "apply the repo after that commit is confirmed or rolled back",
      data: { unconfirmed: paths },
    },
  );
}
