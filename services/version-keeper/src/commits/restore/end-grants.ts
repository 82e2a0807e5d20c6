import type { Task } from "@ringwall/actor";
import { type RuleSpec, rulesetText } from "@ringwall/policy";
import { deadlineText } from "@ringwall/rendered";
import { encodeChange } from "@ringwall/streams";
import { abbreviate } from "../abbreviate.ts";
import { ownProposal, type Proposal } from "../confirm/proposal.ts";
import { type QuarantineDeps, readHeadDocuments } from "../quarantine/head-documents.ts";
import { TreeDraft } from "../quarantine/tree-draft.ts";
import type { GrantJournal } from "./grant-journal.ts";

/**
 * Builds the commit that deletes or shortens again the grants that a restore has brought back, if there are
 * any. Throws ApiFailure and EffectFailed.
 */
export function* proposeEndingGrants(
  deps: QuarantineDeps,
  journal: GrantJournal,
): Task<Proposal | undefined> {
  // Read before planning, so that a commit which arrives meanwhile causes a conflict.
  const { request } = ownProposal(deps.context.config.log, "");
  const revived = journal.revived(yield* readHeadDocuments(deps));
  if (revived.length === 0) return undefined;
  const draft = new TreeDraft(deps, { change: { puts: [], deletes: [] }, left: [] });
  for (const { path, spec, endsUnixS } of revived) {
    const shorten = (rule: RuleSpec): RuleSpec => ({ ...rule, expires: deadlineText(endsUnixS) });
    const { rules, outbound } = spec;
    const shortened = {
      ...spec,
      ...(rules && { rules: rules.map(shorten) }),
      ...(outbound && { outbound: outbound.map(shorten) }),
    };
    if (endsUnixS === 0) draft.remove(path);
    else yield* draft.write(path, rulesetText([shortened]));
  }
  const ids = [...new Set(revived.map(({ id }) => id))];
  const message = `end or shorten grant ${abbreviate(ids)} again after a restore`;
  return { request: { ...request, message, ...encodeChange(draft.change) } };
}
