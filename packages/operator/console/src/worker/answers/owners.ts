import { getBlob, idOf, listLastApplies, listWrittenOwners, type Operator } from "@ringwall/client";
import { Content, Owners, readLedger } from "@ringwall/declared/ledger";
import type { CommitSummary } from "@ringwall/wire";

/** Reads who owns the documents at a commit, also the deleted ones. Throws OperatorError or DeclaredError. */
export async function readOwners(operator: Operator, at: CommitSummary): Promise<Owners> {
  const applies = await listLastApplies(operator, idOf(at));
  const claims = applies.map(async ({ commit, ledgerSha256 }) => ({
    ledger: readLedger(new Content(await getBlob(operator, ledgerSha256))),
    sequence: Number(commit?.inputs?.configSequence ?? 0n),
    author: commit?.author ?? "",
    scope: commit?.scope ?? "",
  }));
  return new Owners(await Promise.all(claims), await listWrittenOwners(operator, idOf(at), true));
}
