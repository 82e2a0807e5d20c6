import { OperatorError } from "@ringwall/basics";
import {
  closedAfterRelease,
  count,
  fileBackendText,
  findWorkload,
  formatIdList,
  listNotEnforcing,
  natsPathWarning,
  ownUnit,
  readFleet,
  readSelector,
  readTexts,
  tryListStatus,
  unitPut,
  unmatchedText,
} from "@ringwall/client";
import { matches } from "@ringwall/labels";
import { editUnit, type ModeName, modeEdit, newUnit } from "@ringwall/policy";
import { NOT_ENFORCING_FIX } from "@ringwall/problems";
import { isWorkloadId, NodeRole } from "@ringwall/wire";
import { Argument, Command, Option } from "commander";
import { readWorkloadName } from "../../input/workload-name.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { flowWindowOption } from "../shared/flow-window.ts";
import { addCommitOptions, readCount } from "../shared/options.ts";
import type { ChangeOptions } from "./draft.ts";
import { editReport } from "./edit-report.ts";
import { checkExpected } from "./expected-count.ts";
import { runChange } from "./run-change.ts";

interface ModeOptions extends ChangeOptions {
  readonly expect?: number;
}

/** `ringwall mode`: sets the enforcement mode of the workloads that currently match a selector. */
export function modeCommand(context: CommandContext): Command {
  const command = new Command()
    .description(
      "Sets the mode of every workload that currently matches the selector, in one commit to " +
        "their own inventory units.\nWithout --expect, only reports the number of matches. You " +
        "can also pass a single workload id.",
    )
    .argument(
      "<selector>",
      "labels, for example 'role=db|cache env=prod', or one id",
      readWorkloadName,
    )
    .addArgument(
      new Argument("<mode>", "enforcement mode").choices(["visibility", "simulation", "enforced"]),
    )
    .addOption(
      new Option(
        "--expect <count>",
        "expected number of matching workloads; fails on a mismatch",
      ).argParser(readCount),
    )
    .addOption(flowWindowOption());
  return addCommitOptions(command, { without: ["--expect-frozen"] }).action(
    (selector: string, mode: ModeName, options: ModeOptions, invoked: Command) =>
      withSession(context, invoked, (session) => setMode(session, selector, mode, options)),
  );
}

async function setMode(
  session: Session,
  selectorText: string,
  mode: ModeName,
  options: ModeOptions,
): Promise<void> {
  if (options.since !== undefined && mode !== "enforced") {
    throw new OperatorError(
      "usage",
      `--since applies only to the mode enforced: ${mode} denies nothing`,
    );
  }
  const isId = isWorkloadId(selectorText);
  const selector = isId ? {} : readSelector(selectorText);
  const message = options.message ?? `mode '${selectorText}' ${mode}`;
  let hasWarned = false;
  await runChange(session, options, async (operator) => {
    const estate = await readFleet(operator);
    const chosen = isId
      ? [findWorkload(estate, selectorText)]
      : estate.workloads.filter(({ labels }) => matches(selector, labels));
    if (chosen.length === 0) {
      const message = unmatchedText(selector, estate.workloads);
      throw new OperatorError("refused", `${message}; nothing was written`);
    }
    const matched = chosen.map(({ workload }) => workload.id);
    const hasNodes = estate.registry.workloads.some(({ nodeRole }) => nodeRole === NodeRole.NODE);
    if (mode === "enforced" && hasNodes && !hasWarned) {
      const statuses = (await tryListStatus(operator)) ?? [];
      const [warning, ...details] = natsPathWarning(estate, statuses, new Set(matched));
      hasWarned = warning !== undefined;
      if (warning !== undefined) session.out.warn(warning);
      session.out.note(details.map((line) => `  ${line}`));
    }
    if (!isId || options.expect !== undefined) {
      checkExpected(matched, options.expect, `ringwall mode '${selectorText}' ${mode}`);
    }
    const enforced = chosen.filter((each) => each.mode === "enforced");
    const weakened = mode === "enforced" ? [] : enforced.map(({ workload: { id } }) => id);
    const units = matched.map((id) => ownUnit(estate.tree, estate.configuration, id));
    const texts = await readTexts(
      operator,
      units.flatMap(({ file }) => (file === undefined ? [] : [file])),
    );
    const held = new Map(texts.map(({ layer, path, text }) => [`${layer}/${path}`, text]));
    const puts = units.map((unit, index) => {
      const text =
        held.get(`${unit.layer}/${unit.path}`) ?? newUnit(unit.name, matched[index] ?? "");
      return unitPut(unit, editUnit(text, modeEdit(mode)));
    });
    const done = `set ${mode} on ${count(matched.length, "workload")} (${formatIdList(matched)})`;
    return {
      change: { base: estate.tree, puts, removals: [], message },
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
        if (mode === "enforced" && isUnchecked) await warnIfNotEnforcing(session, matched);
        return editReport(outcome, done, { mode, workloads: matched });
      },
    };
  });
}

/** Without a wait, nothing else shows that such hosts stay open. */
async function warnIfNotEnforcing(session: Session, ids: readonly string[]): Promise<void> {
  const chosen = new Set(ids);
  // The commit is stored, and must be reported even if no gateway answers.
  const agents = await listNotEnforcing(await session.operator()).catch(() => []);
  const hosts = fileBackendText(agents.filter(({ id }) => chosen.has(id)));
  if (hosts !== undefined) session.out.warn(`not enforcing: ${hosts}; ${NOT_ENFORCING_FIX}`);
}
