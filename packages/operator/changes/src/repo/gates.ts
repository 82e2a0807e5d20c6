/** The checks that stop `apply --repo`. `plan` lists the same ones beforehand. */
import { abbreviateLines, OperatorError } from "@ringwall/basics";
import { count, findHiddenChanges, findUncoveredFiles } from "@ringwall/client";
import { layeredTree, type Plan } from "@ringwall/declared";
import { splitKey } from "../owners/file-keys.ts";
import { sequenceOf } from "./last-apply.ts";
import type { PlanResult } from "./make-plan.ts";
import { planChange } from "./plan-change.ts";
import { withoutQuarantines } from "./quarantine-view.ts";
import { uncheckedText } from "./stale-check.ts";

const MAX_LISTED = 10;

/** Options that satisfy the safety checks in gates.ts. */
export interface GateOptions {
  readonly planSha256?: string;
  readonly allowDestructive?: boolean;
  readonly allowDrift?: string;
  readonly undo?: readonly string[];
  readonly override?: string;
}

type Gate = (planned: PlanResult, options: GateOptions) => OperatorError | undefined;

/** Throws OperatorError `refused` if `--plan-sha256` names another plan. */
export function checkDigest({ planSha256 }: Plan, options: GateOptions): void {
  if (options.planSha256 === undefined || options.planSha256.toLowerCase() === planSha256) return;
  throw new OperatorError(
    "refused",
    `the plan digest is ${planSha256}, but --plan-sha256 expects ${options.planSha256}`,
    {
      hint: "the repo or the live configuration has changed; run `ringwall plan` again",
      data: { planSha256 },
    },
  );
}

/** Returns the reasons to refuse a plan, the most serious first, apart from those of its `handOvers`. */
export function findRefusals(planned: PlanResult, options: GateOptions): OperatorError[] {
  const gates: readonly Gate[] = [unchecked, emptied, drifted, hidden, destructive];
  return gates.flatMap((gate) => gate(planned, options) ?? []);
}

/** True if the apply would delete every document that the repo owns. */
export function isEmptied({ repo, plan, reading }: PlanResult): boolean {
  return reading.config !== undefined && repo.rendered.tree.size === 0 && plan.deletes.length > 0;
}

function unchecked({ unchecked }: PlanResult, { undo = [] }: GateOptions) {
  if (unchecked?.fromGit === undefined) return undefined;
  const { revision, author, message } = unchecked.fromGit;
  const sequence = sequenceOf(unchecked.fromGit);
  if (undo.includes(`${sequence}`)) return undefined;
  return new OperatorError("refused", uncheckedText(unchecked), {
    lines: [`commit ${sequence} by ${author} "${message}" came from Git, ${revision.slice(0, 12)}`],
    hint: `apply from a checkout with git installed, or add --undo ${sequence}`,
    data: { unchecked: { sequence, revision } },
  });
}

function emptied(planned: PlanResult, { override = "" }: GateOptions) {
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
}

function drifted(planned: PlanResult, { allowDrift = "" }: GateOptions) {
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
}

/** The repo's own overlay hides a document on purpose. Any other would cancel a reviewed change. */
function hidden(planned: PlanResult) {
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
}

/** Returns the keys of the changes to the core layer that take no effect in this environment. */
export function hiddenChanges({ reading, plan }: PlanResult): string[] {
  if (reading.config === undefined || !plan.hasChanges) return [];
  const live = withoutQuarantines(reading.live);
  const files = [...layeredTree(live).keys()].map(splitKey);
  // With a new overlay, the core copy changes or goes as part of a move.
  return findHiddenChanges(files, planChange(plan))
    .filter((path) => live.environment.has(path))
    .map((path) => `core/${path}`);
}

/** Returns the keys of the core files that come into effect, because their overlays are deleted. */
export function uncoveredFiles({ reading, plan, moved }: PlanResult): string[] {
  if (reading.config === undefined) return [];
  return findUncoveredFiles(reading.config.files, planChange(plan))
    .filter((path) => !moved.includes(`environment/${path}`))
    .map((path) => `core/${path}`);
}

function destructive({ plan, moved, pruned }: PlanResult, { allowDestructive }: GateOptions) {
  const agreed = new Set([...moved, ...pruned]);
  const deletes = plan.deletes.filter((key) => !agreed.has(key));
  if (deletes.length === 0 || allowDestructive === true) return undefined;
  return new OperatorError("usage", `this would delete ${count(deletes.length, "file")}`, {
    hint: "add --allow-destructive to confirm",
    lines: truncateList(deletes),
    data: { deletes },
  });
}

function truncateList(names: readonly string[]): string[] {
  return abbreviateLines(names, MAX_LISTED);
}
