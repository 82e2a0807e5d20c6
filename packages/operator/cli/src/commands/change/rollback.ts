import { OperatorError } from "@ringwall/basics";
import {
  commitsNewestFirst,
  confirmClosed,
  count,
  environmentFor,
  findCommit,
  findHiddenChanges,
  formatIdList,
  idOf,
  type ModeEffect,
  modeLines,
  type Operator,
  readConfigTree,
  submit,
} from "@ringwall/client";
import { layeredTree, type Plan, plan as planTrees, RINGWALL } from "@ringwall/declared";
import type { CommitSummary } from "@ringwall/wire";
import { Command, Option } from "commander";
import { contentsByDigest } from "../../declared/declared-repo.ts";
import { checkDigest } from "../../declared/gates.ts";
import { commitName, type LiveSnapshot, readCommit } from "../../declared/live-snapshot.ts";
import { planChange } from "../../declared/plan-change.ts";
import { countsText, planJson, planLines } from "../../declared/plan-view.ts";
import { connectionLines, connectionsJson } from "../../output/connections.ts";
import { openConnectionLines } from "../../output/open-connections.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import {
  type CommitOptions,
  commitJson,
  commitText,
  confirmLines,
  convergedLines,
  namedDocuments,
  requireAccepted,
  showWarnings,
  toChangeOptions,
  waitIfRequested,
} from "../shared/commit-result.ts";
import { addCommitOptions, readCount } from "../shared/options.ts";
import { openConnectionNotice, previewConnectionChanges } from "../shared/preview-connections.ts";

interface RollbackOptions extends CommitOptions {
  readonly to?: string;
  readonly yes?: boolean;
  readonly planSha256?: string;
  readonly dryRun?: boolean;
  readonly diff?: boolean;
  readonly message?: string;
  readonly wait?: number | true;
  readonly expectUnenforced?: number;
  readonly expectClosed?: number;
}

/** `ringwall rollback`: a new commit that restores an earlier tree. */
export function rollbackCommand(context: CommandContext): Command {
  const command = new Command()
    .description(
      "Previews restoring the tree of an earlier commit. With --yes or the plan's digest, " +
        "restores it in a new commit.\nHistory is kept, so you can roll back a rollback.",
    )
    .option("--to <commit>", "number or id of the commit to restore (default: the previous commit)")
    .option("--yes", "perform the rollback")
    .option("--plan-sha256 <digest>", "roll back only if the plan has this digest")
    .option("--diff", "also show the diff")
    .addOption(
      new Option(
        "--expect-unenforced <count>",
        "number of hosts enforced since that commit, which will leave enforced mode",
      ).argParser(readCount),
    );
  return addCommitOptions(command, { dryRun: "validate and preview the changes" }).action(
    (options: RollbackOptions, invoked: Command) =>
      withSession(context, invoked, (session) => rollback(session, options)),
  );
}

async function rollback(session: Session, options: RollbackOptions): Promise<void> {
  const { out } = session;
  const view = { ...options, sides: ["live", "restored"] } as const;
  const operator = await session.operator();
  const now = await readCommit(session, await readConfigTree(operator), new Map());
  const target = await findRollbackTarget(operator, options.to);
  const known = contentsByDigest(now.live.core, now.live.environment);
  const then = await readCommit(session, await readConfigTree(operator, idOf(target)), known);
  const restored = planTrees({
    profile: RINGWALL,
    desired: then.live,
    live: now.live,
    ledger: { files: [...layeredTree(now.live).keys()] },
  });
  const hidden = findHiddenChanges(now.config?.files ?? [], planChange(restored)).map(
    (path) => `core/${path}`,
  );
  const document = {
    to: { sequence: target.inputs?.configSequence ?? 0n, message: target.message },
    live: now.name,
    dryRun: options.dryRun === true,
    ...planJson(RINGWALL, restored, view),
    hidden,
  };
  const lines = () => [
    out.paint.bold(`from ${now.name} back to ${then.name} "${target.message}"`),
    ...planLines(RINGWALL, restored, out, view),
    ...hidden.map((key) => out.paint.yellow(`no effect, because an overlay hides it: ${key}`)),
    `${countsText(restored)}; plan ${restored.planSha256}`,
  ];
  const { puts, removals } = planChange(restored);
  const named = namedDocuments({ files: now.config?.files ?? [] }, [...puts, ...removals]);
  if (!restored.hasChanges) {
    const converged = await waitIfRequested(session, now.config?.commit, options.wait, named);
    out.result(
      { ...document, unchanged: true, commit: null, ...(converged && { converged }) },
      () => [...lines(), "nothing to restore", ...convergedLines(converged)],
    );
    return;
  }
  const isConfirmed = options.yes === true || options.planSha256 !== undefined;
  if (!isConfirmed && options.dryRun !== true) {
    out.lines(out.json ? [] : lines());
    throw new OperatorError("usage", "nothing was restored", {
      hint: "add --yes to roll back, or --plan-sha256 with the plan's digest",
      data: document,
    });
  }
  checkDigest(restored, options);
  const committed = await commit(session, options, now, then, restored);
  showWarnings(session, committed.warnings);
  if (options.dryRun === true) {
    const { kept } = committed.modes;
    const modes = {
      ...committed.modes,
      weakened: [...committed.modes.weakened, ...kept],
      kept: [],
    };
    const flows = await previewConnectionChanges(session, planChange(restored), kept);
    const connections = flows === undefined ? {} : { connections: connectionsJson(flows) };
    out.result({ ...document, modes, ...connections, commit: null }, () => [
      ...lines(),
      ...modeLines(modes),
      ...(kept.length === 0
        ? []
        : [`this requires --expect-unenforced ${kept.length}: ${formatIdList(kept)}`]),
      ...(flows === undefined ? [] : connectionLines(flows, out.paint)),
      ...openConnectionLines(flows),
      "nothing was written (--dry-run)",
    ]);
    return;
  }
  const converged = await waitIfRequested(session, committed.commit, options.wait, named);
  const notice = await openConnectionNotice(session, now.config?.commit, committed.commit);
  out.result(
    {
      ...document,
      unchanged: false,
      modes: committed.modes,
      commit: commitJson(committed.commit),
      ...(converged === undefined ? {} : { converged }),
    },
    () => [
      ...lines(),
      `restored in ${commitText(committed.commit)}`,
      ...modeLines(committed.modes),
      ...confirmLines(committed.commit),
      ...notice,
      ...convergedLines(converged),
    ],
  );
}

/** Returns the named commit, or the head's parent if no name is given. */
async function findRollbackTarget(
  operator: Operator,
  name: string | undefined,
): Promise<CommitSummary> {
  if (name !== undefined) return (await findCommit(operator, name)).commit;
  const newest = commitsNewestFirst(operator);
  await newest.next();
  const { value: before } = await newest.next();
  if (before) return before;
  throw new OperatorError("usage", "there is no commit before this one", {
    hint: "`ringwall history` lists them",
  });
}

/**
 * Returns the hosts that a rollback takes out of enforced mode. Modes set by restored inventory
 * documents apply automatically. Hosts that were enforced later, by documents that the restored
 * tree lacks, leave enforced mode only if `--expect-unenforced` gives their number.
 */
function restoredModes(
  effect: ModeEffect,
  then: string,
  options: RollbackOptions,
): readonly string[] {
  confirmClosed(effect, options.expectClosed);
  const { kept } = effect;
  if (kept.length === (options.expectUnenforced ?? 0)) return kept;
  const said =
    options.expectUnenforced === undefined ? "" : `, ${options.expectUnenforced} expected`;
  throw new OperatorError(
    "refused",
    `${count(kept.length, "host")} enforced since ${then}${said}; nothing was restored`,
    {
      lines: [...kept],
      hint: `add --expect-unenforced ${kept.length} to take them out of enforced mode`,
      data: { kept },
    },
  );
}

async function commit(
  session: Session,
  options: RollbackOptions,
  now: LiveSnapshot,
  then: LiveSnapshot,
  restored: Plan,
) {
  const operator = await session.operator();
  const head = now.config?.commit;
  const base = { head, environment: now.config?.environment ?? "", files: [] };
  const to = then.config?.commit;
  const outcome = await submit(operator, {
    base,
    ...planChange(restored),
    message: options.message ?? `roll back to ${to === undefined ? "nothing" : commitName(to)}`,
    environment: await environmentFor(operator, base, session.globals.environment),
    dryRun: options.dryRun === true,
    ...(to === undefined ? {} : { restores: idOf(to) }),
    ...toChangeOptions(options),
    checkModes: (effect) => restoredModes(effect, then.name, options),
  });
  return requireAccepted(outcome, () => undefined);
}
