/** The checks of a plan: that of a declared repo, or of a rollback. */
import { abbreviateLines, count, OperatorError } from "@ringwall/basics";
import { documentText } from "@ringwall/policy";
import { splitKey } from "../owners/file-keys.ts";
import { grantPathsIn } from "../repo/grant-view.ts";
import { sequenceOf } from "../repo/last-apply.ts";
import type { PlanResult } from "../repo/make-plan.ts";
import { hiddenChanges, isEmptied } from "../repo/plan-effects.ts";
import { uncheckedText } from "../repo/stale-check.ts";
import type { Check, CheckOptions } from "./facts.ts";

const MAX_LISTED = 10;

/** Refuses another plan than the one that `--plan-sha256` names. */
export const digest: Check = ({ plan }, { planSha256: wanted }) => {
  if (plan === undefined || wanted === undefined) return undefined;
  const { planSha256 } = plan;
  if (wanted.toLowerCase() === planSha256) return undefined;
  return new OperatorError(
    "refused",
    `the plan digest is ${planSha256}, but --plan-sha256 expects ${wanted}`,
    {
      hint: "the repo or the live configuration has changed; run `ringwall plan` again",
      data: { planSha256 },
    },
  );
};

/** Refuses a change to the base that would close connections, if an overlay keeps them open. */
export const hiddenRevocation: Check = (facts, { override }) =>
  override ? undefined : facts.hiddenRevocation;

function ofRepo(
  check: (planned: PlanResult, options: CheckOptions) => OperatorError | undefined,
): Check {
  return ({ repo }, options) => repo && check(repo, options);
}

/** Refuses a copy without a Git history, if the last apply had one. */
export const unchecked: Check = ofRepo(({ unchecked }, { undo = [] }) => {
  if (unchecked?.fromGit === undefined) return undefined;
  const { revision, author, message } = unchecked.fromGit;
  const sequence = sequenceOf(unchecked.fromGit);
  if (undo.includes(`${sequence}`)) return undefined;
  return new OperatorError("refused", uncheckedText(unchecked), {
    lines: [`commit ${sequence} by ${author} "${message}" came from Git, ${revision.slice(0, 12)}`],
    hint: `apply from a checkout with git installed, or add --undo ${sequence}`,
    data: { unchecked: { sequence, revision } },
  });
});

/** Refuses a repo that declares a grant, which may have been ended since. */
export const declaredGrants: Check = ofRepo(({ repo }) => {
  const grants = grantPathsIn(repo.rendered.layers);
  if (grants.length === 0) return undefined;
  const message = `the repo declares ${count(grants.length, "grant")}, which only \`ringwall allow\` writes`;
  return new OperatorError("refused", message, {
    lines: truncateList(grants.map(documentText)),
    hint: "remove the document, or give it another name",
    data: { grants },
  });
});

/** Refuses a repo that has no documents left. */
export const emptied: Check = ofRepo((planned, { override = "" }) => {
  if (!isEmptied(planned) || override !== "") return undefined;
  const { deletes } = planned.plan;
  return new OperatorError(
    "refused",
    `the repo has no documents left, and this would delete ${count(deletes.length, "file")}`,
    {
      lines: truncateList(deletes),
      hint: "check the last merge; to retire the repo, add --override REASON",
      data: { deletes },
    },
  );
});

/** Refuses to overwrite what was changed live. */
export const drifted: Check = ofRepo((planned, { allowDrift = "" }) => {
  const { plan, undone, reading, lastApply } = planned;
  // Files of commits that the user has agreed to undo need no second confirmation as drift.
  const named = new Set(
    undone.flatMap(({ files, repo }) =>
      files.filter((key) => repo === "" || lastApply?.offBranch?.has(key)),
    ),
  );
  const lost = plan.drift.filter(({ overwritten, path }) => overwritten && !named.has(path));
  if (lost.length === 0 || allowDrift !== "") return undefined;
  const pull = reading.config === undefined ? "pull" : "pull --drift";
  return new OperatorError(
    "refused",
    `this would replace ${count(lost.length, "file")} changed live`,
    {
      hint: `\`ringwall ${pull}\` keeps them; --allow-drift REASON overwrites them`,
      lines: truncateList(lost.map(({ path }) => path)),
      data: { drift: lost },
    },
  );
});

/** The repo's own overlay hides a document on purpose. Any other would cancel a reviewed change. */
export const hidden: Check = ofRepo((planned) => {
  const { layers } = planned.repo.rendered;
  const files = hiddenChanges(planned).filter((key) => !layers.environment.has(splitKey(key).path));
  if (files.length === 0) return undefined;
  return new OperatorError(
    "refused",
    `a live overlay that the repo lacks would hide ${count(files.length, "change")}`,
    {
      lines: truncateList(files),
      hint: "`ringwall pull --drift` shows both sides; --prune deletes the overlay",
      data: { hidden: files },
    },
  );
});

/** Refuses to delete files unasked. */
export const destructive: Check = ofRepo(({ plan, moved, pruned }, { allowDestructive }) => {
  const agreed = new Set([...moved, ...pruned]);
  const deletes = plan.deletes.filter((key) => !agreed.has(key));
  if (deletes.length === 0 || allowDestructive === true) return undefined;
  return new OperatorError("usage", `this would delete ${count(deletes.length, "file")}`, {
    hint: "add --allow-destructive to confirm",
    lines: truncateList(deletes),
    data: { deletes },
  });
});

function truncateList(names: readonly string[]): string[] {
  return abbreviateLines(names, MAX_LISTED);
}
