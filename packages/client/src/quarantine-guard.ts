import { readConfigurations } from "./before-after.ts";
import type { Change } from "./change.ts";
import { OperatorError } from "./errors.ts";
import { formatIdList } from "./id-list.ts";
import { touchesInventory } from "./mode-effect.ts";
import type { Operator } from "./operator.ts";
import { findLiftedQuarantines, QUARANTINE_LABEL } from "./quarantine.ts";
import { readLiveTree } from "./tree.ts";

const RULESET_PATH = "policy/ruleset/quarantine.";

/**
 * Throws OperatorError `refused` if a change would lift or alter a quarantine as a side effect, as a
 * rollback or an older copy of an inventory unit would.
 *
 * @param weakened Workloads that the change takes out of enforced mode.
 */
export async function checkQuarantinesKept(
  operator: Operator,
  change: Change,
  weakened: readonly string[],
): Promise<void> {
  if (change.editsQuarantines === true) return;
  const isQuarantine = ({ path }: { readonly path: string }) => path.startsWith(RULESET_PATH);
  const touchesRulesets = change.puts.some(isQuarantine) || change.removals.some(isQuarantine);
  if (!touchesRulesets && !touchesInventory(change) && weakened.length === 0) return;
  if (!(await readLiveTree(operator)).files.some(isQuarantine)) return;
  const { before, after } = await readConfigurations(operator, change);
  const lifted = findLiftedQuarantines(before, after, weakened);
  if (lifted.length === 0) return;
  throw new OperatorError(
    "refused",
    `this would lift or change the quarantine of ${formatIdList(lifted)}; nothing was written`,
    {
      lines: [
        "To keep it, run `ringwall pull` in your repo first, or leave the host",
        `out of your selector with '${QUARANTINE_LABEL}!=*'.`,
      ],
      hint: `to lift it: ringwall quarantine ${lifted[0]} --release`,
      data: { quarantines: lifted },
    },
  );
}
