import { OperatorError } from "@ringwall/basics";
import {
  closedAfterRelease,
  count,
  fileBackendText,
  formatIdList,
  listNotEnforcing,
  natsPathWarning,
  readFleet,
  tryListStatus,
} from "@ringwall/client";
import type { ModeName } from "@ringwall/policy";
import { NOT_ENFORCING_FIX } from "@ringwall/problems";
import { isWorkloadId, NodeRole } from "@ringwall/wire";
import { Argument, Command } from "commander";
import { readWorkloadName } from "../../input/workload-name.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { flowWindowOption } from "../shared/flow-window.ts";
import { addCommitOptions } from "../shared/options.ts";
import type { ChangeOptions } from "./draft.ts";
import { editReport } from "./edit-report.ts";
import { expectOption } from "./expected-count.ts";
import { groupModeEdit, type ModeChoices, ownModeEdit } from "./mode-edits.ts";
import { runChange } from "./run-change.ts";

interface ModeOptions extends ChangeOptions, ModeChoices {}

/** `ringwall mode`: sets the enforcement mode of one workload, or of a group and its future members. */
export function modeCommand(context: CommandContext): Command {
  const command = new Command()
    .description(
      "Sets the mode of one workload, or stores it for a selector, so that it also holds for the " +
        "workloads that match later.\nA mode that was set by id wins over all selectors. Among " +
        "selectors, the strictest mode wins. Without --expect, a selector only shows who would get the mode.",
    )
    .argument(
      "<selector>",
      "labels, for example 'role=db|cache env=prod', or one id",
      readWorkloadName,
    )
    .addArgument(
      new Argument("<mode>", "enforcement mode").choices(["visibility", "simulation", "enforced"]),
    )
    .addOption(expectOption("number of workloads that must get the mode now; may be 0"))
    .option("--replace", "remove the modes that the matching workloads were given by id")
    .addOption(flowWindowOption());
  return addCommitOptions(command, { without: ["--expect-frozen"] }).action(
    (selector: string, mode: ModeName, options: ModeOptions, invoked: Command) =>
      withSession(context, invoked, (session) => setMode(session, selector, mode, options)),
  );
}

async function setMode(
  session: Session,
  target: string,
  mode: ModeName,
  options: ModeOptions,
): Promise<void> {
  if (options.since !== undefined && mode !== "enforced") {
    throw new OperatorError(
      "usage",
      `--since applies only to the mode enforced: ${mode} denies nothing`,
    );
  }
  const draftEdit = (isWorkloadId(target) ? ownModeEdit : groupModeEdit)(target, options);
  const message = options.message ?? `mode '${target}' ${mode}`;
  let hasWarned = false;
  await runChange(session, options, async (operator) => {
    const estate = await readFleet(operator);
    const edit = await draftEdit(operator, estate, mode);
    const { puts, removals, matched, held, data, details } = edit;
    const ids = new Set(matched);
    const chosen = estate.workloads.filter(({ workload }) => ids.has(workload.id));
    const hasNodes = estate.registry.workloads.some(({ nodeRole }) => nodeRole === NodeRole.NODE);
    if (mode === "enforced" && hasNodes && !hasWarned) {
      const statuses = (await tryListStatus(operator)) ?? [];
      const [warning, ...lines] = natsPathWarning(estate, statuses, ids);
      hasWarned = warning !== undefined;
      if (warning !== undefined) session.out.warn(warning);
      session.out.note(lines.map((line) => `  ${line}`));
    }
    edit.checkCount();
    const weakened = chosen
      .filter((each) => each.mode === "enforced" && mode !== "enforced")
      .map(({ workload }) => workload.id)
      .filter((id) => !held.includes(id));
    const list = matched.length === 0 ? "" : ` (${formatIdList(matched)})`;
    const done = `set ${mode} on ${count(matched.length, "workload")}${list}`;
    return {
      change: { base: estate.tree, puts, removals, message },
      known: { records: estate.registry.workloads },
      weakens: () => weakened,
      asksSeen: mode === "enforced",
      report: async (outcome) => {
        const closedLater = mode === "enforced" ? closedAfterRelease(estate, chosen) : [];
        if (closedLater.length > 0) {
          const ids = formatIdList(closedLater);
          session.out.warn(`no inbound traffic is allowed after the release of ${ids}`);
        }
        const isUnchecked = outcome.change.dryRun || options.wait === false;
        if (mode === "enforced" && isUnchecked) await warnIfNotEnforcing(session, ids);
        const report = editReport(outcome, done, { mode, workloads: matched, ...data });
        return { ...report, lines: [...report.lines, ...details(outcome.change.dryRun)] };
      },
    };
  });
}

/** Without a wait, nothing else shows that such hosts stay open. */
async function warnIfNotEnforcing(session: Session, chosen: ReadonlySet<string>): Promise<void> {
  // The commit is stored, and must be reported even if no gateway answers.
  const agents = await listNotEnforcing(await session.operator()).catch(() => []);
  const hosts = fileBackendText(agents.filter(({ id }) => chosen.has(id)));
  if (hosts !== undefined) session.out.warn(`not enforcing: ${hosts}; ${NOT_ENFORCING_FIX}`);
}
