import { count } from "@ringwall/client";
import type { Plan } from "@ringwall/declared";
import { CliError } from "../errors.ts";
import type { Undone } from "../input/undone.ts";
import type { GateOptions } from "./options.ts";

const SHOWN = 10;

/**
 * Runs the safety checks before a plan is applied. Throws CliError `refused` if the plan digest
 * differs or live changes would be overwritten, and `usage` if deletions lack
 * `--allow-destructive`.
 */
export function passGates(plan: Plan, options: GateOptions, undone: readonly Undone[] = []): void {
  const { planSha256, drift, deletes } = plan;
  if (options.planSha256 !== undefined && options.planSha256.toLowerCase() !== planSha256) {
    throw new CliError(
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
    throw new CliError("refused", `this would replace ${count(lost.length, "file")} changed live`, {
      hint: "`ringwall pull` imports the changes; --allow-drift REASON overwrites them",
      lines: someOf(lost.map(({ path }) => path)),
      data: { drift: lost },
    });
  }
  if (plan.destructive && options.allowDestructive !== true) {
    throw new CliError("usage", `this would delete ${count(deletes.length, "file")}`, {
      hint: "add --allow-destructive to confirm",
      lines: someOf(deletes),
      data: { deletes },
    });
  }
}

function someOf(names: readonly string[]): string[] {
  const rest = names.length - SHOWN;
  return rest > 0 ? [...names.slice(0, SHOWN), `and ${rest} more`] : [...names];
}
