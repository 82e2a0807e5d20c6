import type { Sender, Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import { type ProposedChange, validateProposedChange } from "@ringwall/config-tree";
import { type CommitEntry, encodeChange, planRevert } from "@ringwall/streams";
import type { PermissionDeps } from "../document-versions.ts";
import type { TreeValidation } from "../tree-validation.ts";
import { mayConfirm } from "./confirm-permission.ts";

/**
 * Refuses the commit `next` if the pending rollback would be refused after it, unless the sender
 * may confirm the waiting commit. Blocking a rollback has the same effect as confirming. `validate`
 * must check a tree as the rollback does. Stores nothing. Throws ApiFailure.
 */
export function* checkRollback(
  deps: PermissionDeps,
  sender: Sender,
  next: Pick<CommitEntry, "change">,
  validate: (rollback: ProposedChange) => Task<TreeValidation>,
): Task<void> {
  const { log } = deps.context.config;
  const waiting = log.unconfirmed?.commit;
  if (waiting === undefined || (yield* mayConfirm(deps, sender, waiting))) return;
  const restored = planRevert(log, waiting, next);
  // A rollback skips the files that later commits wrote, so the two changes never overlap.
  const { puts, deletes } = encodeChange({
    puts: [...next.change.puts, ...restored.change.puts],
    deletes: [...next.change.deletes, ...restored.change.deletes],
  });
  let reason: string;
  try {
    const rollback = validateProposedChange(puts, deletes, log.tree, true);
    const validated = yield* validate(rollback);
    if (validated.kind === "admitted") return;
    const { result } = validated.response;
    const first = result.case === "rejected" ? result.value.findings[0] : undefined;
    reason = [first?.file, first?.message].filter(Boolean).join(": ");
  } catch (error) {
    if (!(error instanceof ApiFailure && error.code === "too_large")) throw error;
    reason = error.message;
  }
  const message = `commit ${waiting.sequence} awaits confirmation, and its automatic rollback would fail after this change (${reason}); ${sender.name} is ${sender.role} and may not confirm it, so ask an operator to run \`ringwall confirm\`, or wait for the rollback`;
  throw new ApiFailure("refused", message);
}
