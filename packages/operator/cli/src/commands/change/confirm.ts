import { OperatorError } from "@ringwall/basics";
import { idOf, type LiveTree, type Operator, readLiveTree } from "@ringwall/client";
import type { WaitingCommit } from "@ringwall/wire";
import { Command } from "commander";
import { type CommandContext, withSession } from "../../session.ts";
import { commitText } from "../shared/commit-result.ts";
import {
  addWaitOptions,
  authorOption,
  messageOption,
  type WaitOptions,
} from "../shared/options.ts";
import type { Draft } from "./draft.ts";
import { runChange } from "./run-change.ts";

interface ConfirmOptions extends WaitOptions {
  readonly author?: string;
  readonly message?: string;
  readonly reject?: boolean;
}

/** `ringwall confirm`: confirms a pending commit, which cancels its automatic rollback. */
export function confirmCommand(context: CommandContext): Command {
  const confirm = new Command()
    .description(
      "Confirms the pending commit. Without confirmation, the control plane rolls the commit " +
        "back at its deadline. After a restore, it may wait for this command instead.",
    )
    .argument("[commit]", "commit number; fails if a different commit is pending")
    .option("--reject", "roll the commit back now")
    .addOption(messageOption())
    .addOption(authorOption());
  return addWaitOptions(confirm).action(
    (commit: string | undefined, options: ConfirmOptions, command: Command) =>
      withSession(context, command, (session) =>
        runChange(session, options, (operator) => draftDecision(operator, commit, options)),
      ),
  );
}

async function draftDecision(
  operator: Operator,
  wanted: string | undefined,
  { reject = false, message }: ConfirmOptions,
): Promise<Draft> {
  const base = await readLiveTree(operator);
  const waiting = requirePendingCommit(base, wanted);
  const sequence = waiting.inputs?.configSequence ?? 0n;
  const decision = reject
    ? { rejects: idOf(waiting), message: message ?? "" }
    : { confirms: idOf(waiting), message: message ?? `confirm commit ${sequence}` };
  const done = reject ? "rolled back" : "confirmed";
  return {
    change: { base, puts: [], removals: [], ...decision },
    report: ({ commit }) => ({
      data: reject ? { rejected: sequence } : { confirmed: sequence },
      lines: [`commit ${sequence} ${done} in ${commitText(commit)}`],
    }),
  };
}

function requirePendingCommit(
  tree: LiveTree,
  wanted: string | undefined,
): NonNullable<WaitingCommit["commit"]> {
  const commit = tree.waiting?.commit;
  const sequence = commit?.inputs?.configSequence;
  if (commit === undefined || (wanted !== undefined && wanted !== `${sequence}`)) {
    const subject = wanted === undefined ? "no commit is" : `commit ${wanted} is not`;
    const other = commit === undefined ? "" : `; commit ${sequence} is`;
    throw new OperatorError("refused", `${subject} awaiting confirmation${other}`, {
      hint: "`ringwall history` shows whether it was confirmed or rolled back",
    });
  }
  return commit;
}
