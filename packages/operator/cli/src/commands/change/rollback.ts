import { OperatorError } from "@ringwall/basics";
import {
  findRollbackTarget,
  ownerHint,
  planChange,
  planRollback,
  type RollbackTarget,
  sequenceOf,
} from "@ringwall/changes";
import { count, findHiddenChanges, idOf } from "@ringwall/client";
import { RINGWALL } from "@ringwall/declared";
import { fileText } from "@ringwall/policy/paths";
import { Command, Option } from "commander";
import { planJson, planLines, summaryLine } from "../../declared/plan-view.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { commitText } from "../shared/commit-result.ts";
import { addCommitOptions, ownerOption, readCount } from "../shared/options.ts";
import type { ChangeOptions, Draft } from "./draft.ts";
import { runChange } from "./run-change.ts";

interface RollbackOptions extends ChangeOptions {
  readonly to?: string;
  readonly commit?: string;
  readonly yes?: boolean;
  readonly diff?: boolean;
}

/** `ringwall rollback`: a new commit that restores an earlier tree, or a part of one. */
export function rollbackCommand(context: CommandContext): Command {
  const command = new Command()
    .description(
      "Previews restoring the tree of an earlier commit, or undoing one commit. With --yes or the " +
        "plan's digest, does so in a new commit.\nHistory is kept, so you can roll back a rollback. " +
        "Grants stay as they are, except that undoing a grant's own commit can remove or shorten it.",
    )
    .option("--to <commit>", "number or id of the commit to restore (default: the previous commit)")
    .addOption(
      new Option("--commit <commit>", "undo only this commit, and keep later ones").conflicts("to"),
    )
    .addOption(
      ownerOption('restore only the documents of this repo or scope, or of "nobody"; repeatable'),
    )
    .option("--yes", "perform the rollback")
    .option(
      "--plan-sha256 <digest>",
      "roll back only if the plan has this digest, which --diff shows",
    )
    .option("--diff", "also show the diff")
    .addOption(
      new Option(
        "--expect-unenforced <count>",
        "number of hosts enforced since that commit, which will leave enforced mode",
      ).argParser(readCount),
    );
  addCommitOptions(command, { dryRun: "validate and preview the changes", without: ["--owner"] });
  return command.action((options: RollbackOptions, invoked: Command) =>
    withSession(context, invoked, async (session) => {
      const target = await findRollbackTarget(await session.operator(), options);
      await runChange(session, options, () => draftRollback(session, target, options)).catch(
        (error: unknown) => {
          const isDenied = error instanceof OperatorError && error.code === "denied";
          if (!isDenied || options.owner || session.access().signer.scope === "") throw error;
          const details = { ...error.details, hint: ownerHint([], target) };
          throw new OperatorError(error.code, error.message, details);
        },
      );
    }),
  );
}

async function draftRollback(
  session: Session,
  target: RollbackTarget,
  options: RollbackOptions,
): Promise<Draft> {
  const { out } = session;
  const { base, live, plan, title, left, grants, refusal } = await planRollback(
    session,
    target,
    options.owner,
  );
  const { to } = target;
  const view = { ...options, sides: ["live", "restored"] } as const;
  const { puts, removals } = planChange(plan);
  const hidden = findHiddenChanges(base.files, { puts, removals }).map((path) => `core/${path}`);
  const data = {
    to: { sequence: to === undefined ? 0n : sequenceOf(to), message: to?.message ?? "" },
    live,
    dryRun: options.dryRun === true,
    ...planJson(RINGWALL, plan, view),
    hidden,
    left,
    grants,
  };
  const lines = [
    out.paint.bold(title),
    ...planLines(RINGWALL, plan, out, view),
    ...hidden.map((key) =>
      out.paint.yellow(`no effect, because an overlay hides it: ${fileText(key)}`),
    ),
    ...(left.length === 0
      ? []
      : [`leaves ${count(left.length, "changed document")} of other owners`]),
    ...(grants.length === 0 ? [] : ["leaves grants as they are now: see `ringwall get grants`"]),
    summaryLine(plan, options),
  ];
  const isAgreed = options.yes || options.dryRun || options.planSha256 !== undefined;
  if (plan.hasChanges && refusal === undefined && !isAgreed) {
    out.lines(out.json ? [] : lines);
    throw new OperatorError("usage", "nothing was restored", {
      hint: "add --yes to roll back",
      data,
    });
  }
  const message = options.message ?? target.message;
  return {
    change: { base, puts, removals, message, ...(to && { restores: idOf(to) }) },
    facts: { foreign: refusal, returnsTo: target.name, ...(plan.hasChanges && { plan }) },
    uses: () => [],
    weakens: ({ kept }) => kept,
    settled: plan.hasChanges ? undefined : { data, lines: [...lines, "nothing to restore"] },
    report: ({ change, commit }) =>
      change.dryRun
        ? { data, lines, closing: ["nothing was written (--dry-run)"] }
        : {
            data: { ...data, unchanged: false },
            lines: [...lines, `restored in ${commitText(commit)}`],
          },
  };
}
