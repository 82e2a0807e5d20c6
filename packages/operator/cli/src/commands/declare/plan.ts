import { OperatorError } from "@ringwall/basics";
import {
  makePlan,
  type PlanResult,
  readDeclaredRepo,
  reviewPlan,
  uncheckedText,
  warningsWithShadowed,
} from "@ringwall/changes";
import { modeLines } from "@ringwall/client";
import { Command, Option } from "commander";
import { readFlowFile } from "../../connection/flow-file.ts";
import {
  addRepoOptions,
  chooseProfile,
  pruneOption,
  type RepoOptions,
  undoOption,
} from "../../declared/options.ts";
import { errorComment, planComment } from "../../declared/plan-comment.ts";
import { formatPlanned, plannedToJson } from "../../declared/planned-view.ts";
import { ExitStatus, exitCodeOf } from "../../errors.ts";
import { warnIfClusterHeld } from "../../output/cluster-policies.ts";
import { connectionLines, connectionsJson } from "../../output/connections.ts";
import { flowVerdictJson, verdictLines } from "../../output/observed-flows.ts";
import { openConnectionLines } from "../../output/open-connections.ts";
import { refusalJson, refusalLines } from "../../output/refusals.ts";
import { type CommandContext, type Session, withSession, withSnapshot } from "../../session.ts";
import { showWarnings } from "../shared/commit-result.ts";
import { EXIT_CHECK_FAILED, failOnOption, meetsFailOn } from "../shared/fail-on.ts";
import { flowWindowOption } from "../shared/flow-window.ts";
import { estateOption, ownerOption } from "../shared/options.ts";
import { requirePassingTests } from "../shared/preview-connections.ts";

interface PlanCommandOptions extends RepoOptions {
  readonly base?: string;
  readonly diff?: boolean;
  readonly check?: boolean;
  readonly prune?: boolean;
  readonly flows?: boolean;
  readonly recorded?: string;
  /** Window of observed flows in milliseconds. */
  readonly since?: number;
  readonly all?: boolean;
  readonly undo?: readonly string[];
  readonly owner?: readonly string[];
  readonly failOn?: readonly string[];
  readonly markdown?: boolean;
  readonly estate?: string;
}

/** `ringwall plan`: previews what applying a declared repo would change. */
export function planCommand(context: CommandContext): Command {
  const command = new Command().description(
    "Compares a declared repo with the live configuration, unit by unit, and shows what " +
      "differs in each changed file.\nNothing is written. Live content that Git never had is " +
      "listed as drift.",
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
    .addOption(pruneOption())
    .addOption(undoOption())
    .addOption(ownerOption())
    .action((options: PlanCommandOptions, invoked: Command) =>
      withSession(context, invoked, (session) => planRepo(session, options)),
    );
}

/** Makes the plan. If that fails, a comment says why, because the pipeline posts it in any case. */
async function readPlan(
  given: Session,
  options: PlanCommandOptions,
): Promise<readonly [Session, PlanResult]> {
  try {
    const session = await withSnapshot(given, options.estate);
    const chosen = chooseProfile(options);
    const repo = await readDeclaredRepo(session, chosen.profile, options, "references");
    return [session, await makePlan(session, chosen, repo, options)];
  } catch (error) {
    const isComment = options.markdown === true && !given.out.json;
    if (isComment && error instanceof OperatorError) given.out.lines(errorComment(error));
    throw error;
  }
}

async function planRepo(given: Session, options: PlanCommandOptions): Promise<void> {
  const { out } = given;
  if (
    options.since !== undefined &&
    options.estate !== undefined &&
    options.recorded === undefined
  ) {
    throw new OperatorError("usage", "--since needs flows, and the file of --estate has none", {
      hint: "add --recorded with a file from `ringwall flows --export`",
    });
  }
  const [session, planned] = await readPlan(given, options);
  const { repo, unchecked } = planned;
  showWarnings(session, warningsWithShadowed(repo));
  if (unchecked !== undefined) out.warn(uncheckedText(unchecked));
  const { recorded } = options;
  const readRecorded = recorded === undefined ? undefined : () => readFlowFile(recorded);
  const review = await reviewPlan(session, planned, { ...options, readRecorded });
  const { sides, modes, tests, ineffective, connections: flows, seen, refusals } = review;
  if (sides !== undefined) warnIfClusterHeld(session.out, sides.after);
  showWarnings(session, ineffective);
  const failed = (options.failOn ?? []).filter((it) => flows && meetsFailOn([it], flows, seen));
  const data = {
    ...plannedToJson(planned, options),
    modes,
    tests,
    refusals: refusals.map(refusalJson),
    ...(options.failOn && { failedOn: failed }),
    ...(ineffective.length > 0 && { guestWarnings: ineffective }),
    ...(flows === undefined ? {} : { connections: connectionsJson(flows) }),
    ...(seen === undefined ? {} : { seen: flowVerdictJson(seen) }),
  };
  out.result(data, () =>
    options.markdown === true
      ? planComment({ planned, modes, flows, seen, refusals, failed }).map((line) => ({
          verbatim: line,
        }))
      : [
          ...formatPlanned(planned, out, options),
          ...modeLines(modes),
          ...(flows === undefined ? [] : connectionLines(flows, out.paint, options, seen)),
          ...openConnectionLines(flows),
          ...(seen === undefined ? [] : verdictLines(seen, out.paint, options)),
          ...refusalLines(refusals, out.paint),
        ],
  );
  failWith(session, review.failure);
  requirePassingTests(session, tests);
  const isContested = planned.handOvers.refusals.length > 0;
  const { hasChanges, drift } = planned.plan;
  const isDifferent = options.check === true && (hasChanges || drift.length > 0 || isContested);
  if (failed.length > 0) out.note(`the change meets --fail-on ${failed.join(" ")}`);
  if (isDifferent || failed.length > 0) throw new ExitStatus(EXIT_CHECK_FAILED);
}

/** Fails as `apply` would. With `--json`, the single result document already has the reason. */
function failWith({ out }: Session, refusal: OperatorError | undefined): void {
  if (refusal !== undefined) throw out.json ? new ExitStatus(exitCodeOf(refusal)) : refusal;
}
