/** Turns a repo's plan into the commit that applies it. */
import { Comparison, type LiveTree, type NamedDocuments } from "@ringwall/client";
import { type Ledger, sortPaths, writeLedger } from "@ringwall/declared";
import type { ChangeFacts, CheckOptions } from "../checks/facts.ts";
import { type ChangeDraft, withDriftReason } from "../commit/draft.ts";
import type { ChangeContext } from "../context.ts";
import { readReverts } from "../git/reverted-commits.ts";
import { asOperatorError } from "./failure.ts";
import { definitionsIn, localFilesOf } from "./live-documents.ts";
import { runIdAfter } from "./live-snapshot.ts";
import type { PlanResult } from "./make-plan.ts";
import { hiddenRevocationError } from "./overlays.ts";
import { isEmptied } from "./plan-effects.ts";

interface RepoDraftOptions extends CheckOptions {
  readonly message?: string;
}

/** Returns the live tree that a plan was made from. */
export function baseOf({ repo, reading: { config } }: PlanResult): LiveTree {
  const { commit: head, files = [], waiting } = config ?? {};
  return { head, environment: repo.target.environment, files, waiting };
}

/** Compares the live configuration with a plan's result. */
export async function comparePlan(
  context: ChangeContext,
  planned: PlanResult,
): Promise<Comparison> {
  const change = { base: baseOf(planned), ...planned.change };
  return new Comparison(await context.operator(), change, { putLocal: localFilesOf(planned) });
}

/** Returns the facts that only a repo's change has. */
export async function readRepoFacts(
  comparison: Comparison,
  planned: PlanResult,
): Promise<ChangeFacts> {
  return {
    repo: planned,
    plan: planned.plan,
    reverts: await readReverts(planned.checkout, planned.undone),
    hiddenRevocation: await hiddenRevocationError(comparison, planned),
  };
}

/** Drafts the plan's writes, deletions and updated ledger as a single commit. */
export async function draftRepo(
  context: ChangeContext,
  planned: PlanResult,
  options: RepoDraftOptions,
): Promise<ChangeDraft> {
  const { tree } = planned.repo.rendered;
  const facts = await readRepoFacts(await comparePlan(context, planned), planned);
  return {
    change: await repoChange(planned, options, facts.hiddenRevocation !== undefined),
    known: { putLocal: localFilesOf(planned) },
    facts,
    named: repoDocuments(planned),
    uses: () => [...tree].flatMap(([path, content]) => [path, ...definitionsIn(path, content)]),
  };
}

/** Names the repo's documents, and the deleted ones that were no other owner's. */
function repoDocuments({ repo, reading, authority, change }: PlanResult): NamedDocuments {
  const files = reading.config?.files ?? [];
  const live = new Set(files.map(({ path }) => path));
  const wasOthers = (path: string) =>
    authority?.findForeign([path], (each) => authority.owners.lastOwnerOf(each)).length === 1;
  const deleted = new Set(change.removals.map(({ path }) => path));
  const isNamed = (path: string) =>
    repo.rendered.tree.has(path) || deleted.has(path) || !(live.has(path) || wasOthers(path));
  return { files, isNamed };
}

/** Returns the ledger (the list of files that the repo owns) as it will be after the apply. */
export function nextLedger({ repo, plan, ownedOutOfScope }: PlanResult, runId: string): Ledger {
  return {
    gateway: repo.target.gateway,
    mode: repo.target.environment,
    renderSha256: repo.rendered.renderSha256,
    runId,
    files: sortPaths([...plan.owned, ...ownedOutOfScope]),
  };
}

/** True if applying would leave the ledger's name, render digest and file list unchanged. */
export function isLedgerCurrent(planned: PlanResult): boolean {
  const { ledger } = planned;
  if (ledger === undefined) return false;
  const next = nextLedger(planned, ledger.runId);
  return (
    next.gateway === ledger.gateway &&
    next.renderSha256 === ledger.renderSha256 &&
    next.files.length === ledger.files.length &&
    next.files.every((path, index) => path === ledger.files[index])
  );
}

async function repoChange(
  planned: PlanResult,
  options: RepoDraftOptions,
  isHidden: boolean,
): Promise<ChangeDraft["change"]> {
  const { repo, change, reading, checkout, lastApply } = planned;
  const head = reading.config?.commit;
  const { gateway } = repo.target;
  const formerRepo = planned.ledger?.gateway ?? gateway;
  const message = options.message ?? (await checkout?.subject()) ?? `apply ${gateway}`;
  const overridden = (isEmptied(planned) && "emptied") || (isHidden && "hidden by an overlay");
  const reason = overridden && options.override ? ` (${overridden}: ${options.override})` : "";
  const ledger = await asOperatorError("", () =>
    writeLedger(nextLedger(planned, runIdAfter(head))),
  );
  return {
    base: baseOf(planned),
    ...change,
    message: `${withDriftReason(message, options.allowDrift)}${reason}`,
    ledger: ledger.bytes,
    repo: gateway,
    formerRepo: formerRepo === gateway ? "" : formerRepo,
    revision: checkout?.revision ?? "",
    gitRoot: (await checkout?.firstCommit()) ?? lastApply?.commit.gitRoot ?? "",
  };
}
