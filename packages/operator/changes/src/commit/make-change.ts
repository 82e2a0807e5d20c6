/** The one way to commit: check, submit, and run again after a concurrent commit. */
import type { FindingLine, OperatorError } from "@ringwall/basics";
import {
  type Change,
  type CommitOutcome,
  Comparison,
  commitWarnings,
  conflictError,
  type ModeEffect,
  type NamedDocuments,
  type Operator,
  submit,
  wireFindings,
} from "@ringwall/client";
import type { CommitAccepted, CommitSummary } from "@ringwall/wire";
import { acceptsLockOuts } from "../checks/effect-checks.ts";
import type { ChangeFacts } from "../checks/facts.ts";
import { readEffect } from "../checks/read-effect.ts";
import { findRefusals, firstRefusal } from "../checks/refusals.ts";
import type { ChangeContext } from "../context.ts";
import { readOwners } from "../owners/applied-repos.ts";
import { Authority, foreignError } from "../owners/authority.ts";
import { changedPaths } from "../owners/file-keys.ts";
import { guardRefusalOf, isGuardRule, requireAccepted, type SourceLocator } from "./accepted.ts";
import { type ChangeDraft, type CommitOptions, namedOf, toChange } from "./draft.ts";

/** Each round has one winner, so this many concurrent commands can all succeed. */
const ATTEMPTS = 10;

/** A change that was committed, or would be. */
export interface Outcome {
  readonly change: Change;
  readonly comparison: Comparison;
  readonly commit: CommitAccepted;
  readonly modes: ModeEffect;
  readonly warnings: readonly FindingLine[];
  /** In a dry run, what would stop the commit. */
  readonly refusals: readonly OperatorError[];
  /** In a dry run, the flow guard's refusal. */
  readonly guarded?: OperatorError | undefined;
}

/** The result of `makeChange`. */
export interface MadeChange<Draft extends ChangeDraft> {
  /** The draft of the last attempt. */
  readonly draft: Draft;
  readonly change: Change;
  /** Undefined if the draft is settled. */
  readonly outcome?: Outcome;
}

/** A draft that has lost to another commit. */
interface Conflict {
  readonly head: CommitSummary | undefined;
  readonly files: NamedDocuments["files"];
}

/** Commits or dry-runs what `prepare` drafts from the live tree. Throws OperatorError. */
export async function makeChange<Draft extends ChangeDraft>(
  context: ChangeContext,
  options: CommitOptions,
  prepare: (operator: Operator) => Promise<Draft>,
): Promise<MadeChange<Draft>> {
  const operator = await context.operator();
  let conflict: Conflict | undefined;
  for (let attempt = 1; attempt <= ATTEMPTS; attempt += 1) {
    const draft = await prepare(operator);
    if (conflict !== undefined && isConcerned(draft, conflict)) break;
    const change = toChange(context, options, draft.change);
    const drafted = { ...(await checkOwners(context, options, draft, change)), change };
    // A refusal that needs neither the parsed tree nor the registry must not wait for them.
    await passChecks(drafted, options, draft);
    if (draft.settled !== undefined) return { draft, change };
    const comparison = new Comparison(operator, change, draft.known);
    // The preview needs everything, so the requests can overlap with the parsing.
    if (change.dryRun) comparison.withModel().catch(() => undefined);
    const effect = await readEffect(
      comparison,
      !change.editsQuarantines && !acceptsLockOuts(options),
    );
    const refusals = await passChecks({ ...drafted, ...effect }, options, draft);
    const modes = withWeakened(effect.modes, draft.weakens?.(effect.modes) ?? []);
    await draft.beforeSending?.(change);
    const locate = draft.locate ?? (() => undefined);
    const { submitted, guarded } = await send(operator, change, modes, locate);
    if (submitted.kind === "conflict") {
      conflict = { head: submitted.head, files: namedOf(draft).files };
      continue;
    }
    const accepted = requireAccepted(submitted, locate);
    const warnings = [
      ...accepted.warnings.filter(({ rule }) => guarded === undefined || !isGuardRule(rule)),
      ...effect.unchecked,
      ...wireFindings(await commitWarnings(comparison), locate),
    ];
    const outcome = {
      change,
      comparison,
      commit: accepted.commit,
      modes,
      warnings,
      refusals,
      guarded,
    };
    return { draft, change, outcome };
  }
  throw conflictError(conflict?.head);
}

/** Throws the first refusal. A dry run returns those that do not stop its preview. */
async function passChecks(
  facts: ChangeFacts,
  options: CommitOptions,
  { explain }: ChangeDraft,
): Promise<OperatorError[]> {
  const refusals = findRefusals(facts, options);
  const first = firstRefusal(refusals, options.dryRun);
  if (first !== undefined) throw (await explain?.(first)) ?? first;
  return refusals.map(({ error }) => error);
}

/** A dry run goes past the flow guard, because its preview is what explains the refusal. */
async function send(
  operator: Operator,
  change: Change,
  { weakened }: ModeEffect,
  locate: SourceLocator,
): Promise<{ submitted: CommitOutcome; guarded?: OperatorError }> {
  const submitted = await submit(operator, change, weakened);
  if (!change.dryRun || submitted.kind !== "rejected") return { submitted };
  const guarded = guardRefusalOf(wireFindings(submitted.findings, locate));
  if (guarded === undefined) return { submitted };
  return {
    submitted: await submit(operator, { ...change, override: "dry run" }, weakened),
    guarded,
  };
}

/** True if the commits since a conflict have touched what the new draft names, changes or uses. */
function isConcerned(draft: ChangeDraft, conflict: Conflict): boolean {
  if (draft.uses === undefined) return false;
  const { files, isNamed } = namedOf(draft);
  const { puts, removals } = draft.change;
  const used = new Set([...draft.uses(), ...[...puts, ...removals].map(({ path }) => path)]);
  const live = new Set(files.map(({ path }) => path));
  // `isNamed` can also be true for a document that another team has just deleted.
  const concerns = (path: string) => used.has(path) || (live.has(path) && isNamed(path));
  return [...changedPaths(conflict.files, files)].some(concerns);
}

/** Returns the draft's facts with its owners. The commit is conditional on the head, so those cannot change. */
async function checkOwners(
  context: ChangeContext,
  options: CommitOptions,
  { facts = {} }: ChangeDraft,
  change: Change,
): Promise<ChangeFacts> {
  const isChecked = "foreign" in facts || "repo" in facts;
  const foreign = isChecked ? facts.foreign : await findForeign(context, options, change);
  const isContested = !change.dryRun && (facts.repo?.handOvers.refusals.length ?? 0) > 0;
  // Naming the owner would not help an author whose scope forbids the change.
  if ((foreign !== undefined || isContested) && context.access().signer.scope !== "")
    await submit(await context.operator(), { ...change, dryRun: true });
  return { ...facts, foreign };
}

async function findForeign(
  context: ChangeContext,
  { owner: named }: CommitOptions,
  { base, puts, removals, editsQuarantines }: Change,
): Promise<OperatorError | undefined> {
  const paths = [...puts, ...removals].map(({ path }) => path);
  // A quarantine only marks documents, and its release restores them.
  if (paths.length === 0 || editsQuarantines === true) return undefined;
  const owners = await readOwners(context, base.head);
  const authority = new Authority(owners, { signer: context.access().signer, named });
  return foreignError(authority.withoutNamed(authority.findForeign(paths)));
}

function withWeakened(modes: ModeEffect, ids: readonly string[]): ModeEffect {
  const weakened = new Set([...modes.weakened, ...ids]);
  return { ...modes, weakened: [...weakened], kept: modes.kept.filter((id) => !weakened.has(id)) };
}
