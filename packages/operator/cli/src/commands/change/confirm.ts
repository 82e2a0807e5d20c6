import { OperatorError } from "@ringwall/basics";
import {
  conflictError,
  environmentFor,
  idOf,
  type LiveTree,
  type Operator,
  readLiveTree,
  submit,
} from "@ringwall/client";
import type { WaitingCommit } from "@ringwall/wire";
import { Command } from "commander";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { commitJson, commitText, requireAccepted } from "../shared/commit-result.ts";
import { authorOption, messageOption } from "../shared/options.ts";
import { openConnectionNotice } from "../shared/preview-connections.ts";

interface ConfirmOptions {
  readonly author?: string;
  readonly message?: string;
  readonly reject?: boolean;
}

const ATTEMPTS = 5;

/** `ringwall confirm`: confirms a pending commit, which cancels its automatic rollback. */
export function confirmCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Confirms the pending commit. Without confirmation, the control plane rolls the commit " +
        "back at its deadline. After a restore, it may wait for this command instead.",
    )
    .argument("[commit]", "commit number; fails if a different commit is pending")
    .option("--reject", "roll the commit back now")
    .addOption(messageOption())
    .addOption(authorOption())
    .action((commit: string | undefined, options: ConfirmOptions, command: Command) =>
      withSession(context, command, (session) => confirm(session, commit, options)),
    );
}

async function confirm(
  session: Session,
  wanted: string | undefined,
  options: ConfirmOptions,
): Promise<void> {
  const operator = await session.operator();
  for (let attempt = 1; ; attempt += 1) {
    const tree = await readLiveTree(operator);
    const waiting = requirePendingCommit(tree, wanted);
    const outcome = await submitConfirmation(operator, session, tree, waiting, options);
    if (outcome.kind === "conflict") {
      if (attempt === ATTEMPTS) throw conflictError(outcome.head);
      continue;
    }
    const { commit } = requireAccepted(outcome, () => undefined);
    // A version-keeper too old to support confirmation sees an empty change.
    if (commit.unchanged) {
      const what = options.reject ? "rolled back" : "confirmed";
      throw new OperatorError("refused", `nothing was ${what}: the version-keeper is too old`, {
        hint: "upgrade the control plane, then run the command again",
      });
    }
    const sequence = waiting.inputs?.configSequence ?? 0n;
    const verdict = options.reject ? { rejected: sequence } : { confirmed: sequence };
    const notice = options.reject ? await openConnectionNotice(session, tree.head, commit) : [];
    session.out.result({ ...verdict, commit: commitJson(commit) }, () => [
      `commit ${sequence} ${options.reject ? "rolled back" : "confirmed"} in ${commitText(commit)}`,
      ...notice,
    ]);
    return;
  }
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

async function submitConfirmation(
  operator: Operator,
  session: Session,
  tree: LiveTree,
  waiting: NonNullable<WaitingCommit["commit"]>,
  options: ConfirmOptions,
) {
  const message = options.reject ? "" : `confirm commit ${waiting.inputs?.configSequence ?? 0n}`;
  return submit(operator, {
    base: tree,
    puts: [],
    removals: [],
    message: options.message ?? message,
    environment: await environmentFor(operator, tree, session.globals.environment),
    claimedAuthor: options.author ?? "",
    dryRun: false,
    ...(options.reject ? { rejects: idOf(waiting) } : { confirms: idOf(waiting) }),
  });
}
