import { guestInterfaceFindings } from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import {
  type BeforeAfter,
  type ConnectionEffect,
  checkRecordedFlowImpact,
  computeConnectionEffect,
  computeModeEffect,
  type FlowImpact,
  type ModeEffect,
  modeLines,
  NO_EFFECT,
  previewFrozenAgents,
  testChange,
  touchesInventory,
} from "@ringwall/client";
import { Command, Option } from "commander";
import { readFlowFile } from "../connection/flow-file.ts";
import { readDeclaredRepo, testedRepo } from "../declared/declared-repo.ts";
import { makePlan, type PlanResult } from "../declared/make-plan.ts";
import {
  addRepoOptions,
  chooseProfile,
  type RepoOptions,
  undoOption,
} from "../declared/options.ts";
import { planBeforeAfter } from "../declared/plan-before-after.ts";
import { planChange } from "../declared/plan-change.ts";
import { countsText, driftLines, planJson, planLines, scopeLines } from "../declared/plan-view.ts";
import { warningsWithShadowed } from "../declared/shadow-warnings.ts";
import { ExitStatus, exitCodeOf } from "../errors.ts";
import { confirmReverts } from "../input/reverted-commits.ts";
import { warnIfClusterHeld } from "../output/cluster-policies.ts";
import { connectionLines, connectionParts, connectionsJson } from "../output/connections.ts";
import { markdownLines } from "../output/markdown.ts";
import { flowVerdictJson, verdictLines } from "../output/observed-flows.ts";
import type { Out } from "../output/out.ts";
import { PLAIN } from "../output/paint.ts";
import { type CommandContext, type Session, withSession, withSnapshot } from "../session.ts";
import { showWarnings } from "./commit-result.ts";
import { closesAnything, EXIT_CHECK_FAILED, failOnOption, meetsFailOn } from "./fail-on.ts";
import { flowWindowOption } from "./flow-window.ts";
import { estateOption } from "./options.ts";
import { previewDeniedFlows, requirePassingTests } from "./preview-connections.ts";

interface PlanCommandOptions extends RepoOptions {
  readonly base?: string;
  readonly diff?: boolean;
  readonly check?: boolean;
  readonly flows?: boolean;
  readonly recorded?: string;
  /** Window of observed flows in milliseconds. */
  readonly since?: number;
  readonly all?: boolean;
  readonly undo?: readonly string[];
  readonly failOn?: readonly string[];
  readonly markdown?: boolean;
  readonly estate?: string;
}

/** `ringwall plan`: previews what applying a declared repo would change. */
export function planCommand(context: CommandContext): Command {
  const command = new Command().description(
    "Compares a declared repo with the live configuration, unit by unit, and shows what " +
      "differs in each changed file.\nNothing is written. Undeclared units are listed and " +
      "never touched.",
  );
  return addRepoOptions(command)
    .option("--base <path>", "last applied repo, used to detect changes made outside it")
    .option("--diff", "also show the diff, with secrets redacted")
    .option(
      "--flows",
      "also show the connections that would open or close, and how often they were observed",
    )
    .addOption(
      new Option(
        "--recorded <file>",
        "check against a file from `ringwall flows --export` instead of the flow-keeper",
      ).implies({ flows: true }),
    )
    .addOption(flowWindowOption().implies({ flows: true }))
    .addOption(
      new Option("--all", "list all connection changes, not only 20").implies({ flows: true }),
    )
    .option("--check", "exit with 1 if there is a change or drift")
    .addOption(failOnOption().implies({ flows: true }))
    .addOption(
      new Option("--markdown", "print Markdown for a pull request comment").implies({
        flows: true,
      }),
    )
    .addOption(estateOption())
    .addOption(undoOption())
    .action((options: PlanCommandOptions, invoked: Command) =>
      withSession(context, invoked, async (session) =>
        planRepo(await withSnapshot(session, options.estate), options),
      ),
    );
}

async function planRepo(session: Session, options: PlanCommandOptions): Promise<void> {
  const { out } = session;
  if (
    options.since !== undefined &&
    options.estate !== undefined &&
    options.recorded === undefined
  ) {
    throw new OperatorError("usage", "--since needs flows, and the file of --estate has none", {
      hint: "add --recorded with a file from `ringwall flows --export`",
    });
  }
  const chosen = chooseProfile(options);
  const repo = await readDeclaredRepo(session, chosen.profile, options);
  const planned = await makePlan(session, chosen, repo, options);
  showWarnings(session, warningsWithShadowed(repo));
  const sides = await planBeforeAfter(session, planned, options.flows);
  if (sides !== undefined) warnIfClusterHeld(session.out, sides.after);
  const ineffective = sides
    ? testedRepo(repo).locate(guestInterfaceFindings(sides.tree, sides.workloads))
    : [];
  showWarnings(session, ineffective);
  const change = planChange(planned.plan);
  const isLive = planned.reading.config !== undefined;
  const modes = {
    ...(sides === undefined || !touchesInventory(change) ? NO_EFFECT : computeModeEffect(sides)),
    ...(isLive ? await previewFrozenAgents(await session.operator(), change) : {}),
  };
  const broken = sides === undefined ? [] : testChange(sides, testedRepo(repo).locate);
  const flows = sides && options.flows === true ? computeConnectionEffect(sides) : undefined;
  const closes = flows !== undefined && closesAnything(flows);
  const seen =
    sides && closes ? await findDeniedFlows(session, planned, sides, options) : undefined;
  const data = {
    ...plannedToJson(planned, options),
    modes,
    tests: broken,
    ...(ineffective.length > 0 && { guestWarnings: ineffective }),
    ...(flows === undefined ? {} : { connections: connectionsJson(flows) }),
    ...(seen === undefined ? {} : { seen: flowVerdictJson(seen) }),
  };
  out.result(data, () =>
    options.markdown === true
      ? formatPlanMarkdown(planned, modes, flows, seen)
      : [
          ...formatPlanned(planned, out, options),
          ...modeLines(modes),
          ...(flows === undefined ? [] : connectionLines(flows, out.paint, options, seen)),
          ...(seen === undefined ? [] : verdictLines(seen, out.paint, options)),
        ],
  );
  await confirmPlan(session, planned, options);
  requirePassingTests(session, broken);
  const { hasChanges, drift } = planned.plan;
  const isDifferent = options.check === true && (hasChanges || drift.length > 0);
  const isFound = flows !== undefined && meetsFailOn(options.failOn, flows, seen);
  if (isDifferent || isFound) throw new ExitStatus(EXIT_CHECK_FAILED);
}

/** Returns the observed flows that a plan would deny, or undefined if flow data is unavailable. */
async function findDeniedFlows(
  session: Session,
  { repo, reading, plan }: PlanResult,
  sides: BeforeAfter,
  { recorded, estate, since }: PlanCommandOptions,
): Promise<FlowImpact | undefined> {
  if (recorded !== undefined)
    return checkRecordedFlowImpact(sides, await readFlowFile(recorded), since);
  // An `--estate` snapshot contains no flows.
  if (estate !== undefined) return undefined;
  const { environment } = repo.target;
  const base = { head: reading.config?.commit, environment, files: [] };
  const terms = { message: "", environment, dryRun: true };
  return previewDeniedFlows(session, { base, ...planChange(plan), ...terms }, [], since);
}

function formatPlanMarkdown(
  { repo, plan }: PlanResult,
  modes: ModeEffect,
  flows: ConnectionEffect | undefined,
  seen: FlowImpact | undefined,
): string[] {
  const { gateway, environment } = repo.target;
  const files = plan.entries
    .filter(({ status }) => status !== "same" && status !== "unmanaged")
    .map(({ status, key }) => `${status} ${key}`);
  const parts = [
    ...(seen === undefined ? [] : [{ title: "Seen", lines: verdictLines(seen, PLAIN) }]),
    ...(flows === undefined ? [] : connectionParts(flows, seen)),
    { title: "Modes", lines: modeLines(modes) },
    { title: countsText(plan), lines: files },
  ].filter(({ lines }, at, all) => lines.length > 0 || at === all.length - 1);
  const digest = `plan \`${plan.planSha256}\``;
  return [...markdownLines(`ringwall plan: ${gateway} for ${environment}`, parts), "", digest];
}

/** Fails as `apply` would if a stale checkout would revert commits that `--undo` does not name. */
async function confirmPlan(
  session: Session,
  { checkout, undone }: PlanResult,
  options: PlanCommandOptions,
): Promise<void> {
  try {
    await confirmReverts(checkout, undone, options);
  } catch (error) {
    // With --json, the single result document already lists those commits.
    throw session.out.json && error instanceof OperatorError
      ? new ExitStatus(exitCodeOf(error))
      : error;
  }
}

/** Converts a plan, with its target and scope, to the `--json` form. */
export function plannedToJson(planned: PlanResult, options: { readonly diff?: boolean }) {
  const { repo, reading, plan, scope, ownedOutOfScope } = planned;
  return {
    gateway: repo.target.gateway,
    environment: repo.target.environment,
    profile: repo.profile.name,
    live: reading.name,
    renderSha256: repo.rendered.renderSha256,
    ...planJson(repo.profile, plan, options),
    notInScope: scope.notInScope,
    excludedProviders: scope.excludedProviders,
    ownedOutOfScope,
    undone: planned.undone,
    warnings: warningsWithShadowed(repo),
  };
}

/** Formats a plan, with its target, drift and scope, for the terminal. */
export function formatPlanned(
  planned: PlanResult,
  out: Out,
  options: { readonly diff?: boolean },
): string[] {
  const { repo, reading, plan, scope, lastApply, ownedOutOfScope } = planned;
  const { gateway, environment } = repo.target;
  const owned = ownedOutOfScope.length;
  return [
    out.paint.bold(`${gateway} for ${environment}, live is ${reading.name}`),
    ...planLines(repo.profile, plan, out, options),
    ...driftLines(plan, lastApply?.since, out.paint),
    ...scopeLines(scope.notInScope, scope.excludedProviders, out.paint, reading.unread),
    ...(owned === 0
      ? []
      : [
          `${owned} previously applied files are kept: their resource type or tag provider is not managed`,
        ]),
    `${countsText(plan)}; plan ${plan.planSha256}`,
  ];
}
