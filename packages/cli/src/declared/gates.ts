import { OperatorError } from "@ringwall/basics";
import { count } from "@ringwall/client";
import type { Plan } from "@ringwall/declared";
import type { RevertedCommit } from "../input/reverted-commits.ts";
import type { GateOptions } from "./options.ts";

const MAX_LISTED = 10;

/**
 * Runs the safety checks before a plan is applied. Throws OperatorError `refused` if the plan digest
 * differs or live changes would be overwritten, and `usage` if deletions lack
 * `--allow-destructive`.
 */
export function checkGates(
  plan: Plan,
  options: GateOptions,
  undone: readonly RevertedCommit[] = [],
): void {
  const { planSha256, drift, deletes } = plan;
  if (options.planSha256 !== undefined && options.planSha256.toLowerCase() !== planSha256) {
    throw new OperatorError(
      "refused",
      `the plan digest is ${planSha256}, but --plan-sha256 expects ${options.planSha256}`,
      {
        hint: "the repo or the live configuration has changed; run `ringwall plan` again",
        data: { planSha256 },
      },
    );
  }
  // Files of commits that the user has agreed to undo need no second confirmation as drift.
  const named = new Set(undone.flatMap(({ files }) => files));
  const lost = drift.filter(({ overwritten, path }) => overwritten && !named.has(path));
  if (lost.length > 0 && (options.allowDrift ?? "") === "") {
    throw new OperatorError(
      "refused",
      `this would replace ${count(lost.length, "file")} changed live`,
      {
        hint: "`ringwall pull` imports the changes; --allow-drift REASON overwrites them",
        lines: truncateList(lost.map(({ path }) => path)),
        data: { drift: lost },
      },
    );
  }
  if (plan.destructive && options.allowDestructive !== true) {
    throw new OperatorError("usage", `this would delete ${count(deletes.length, "file")}`, {
      hint: "add --allow-destructive to confirm",
      lines: truncateList(deletes),
      data: { deletes },
    });
  }
}

function truncateList(names: readonly string[]): string[] {
  const rest = names.length - MAX_LISTED;
  return rest > 0 ? [...names.slice(0, MAX_LISTED), `and ${rest} more`] : [...names];
}
