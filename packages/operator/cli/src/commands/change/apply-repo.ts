import { randomUUID } from "node:crypto";
import { OperatorError } from "@ringwall/basics";
import {
  asOperatorError,
  comparePlan,
  draftRepo,
  findRefusals,
  firstRefusal,
  isEmptied,
  isLedgerCurrent,
  makePlan,
  nextLedger,
  type PlanResult,
  readDeclaredRepo,
  uncheckedText,
} from "@ringwall/changes";
import { findDanglingReferences, NO_EFFECT } from "@ringwall/client";
import { writeDataDirectory } from "@ringwall/declared/fs";
import type { Command } from "commander";
import { stopIfInterrupted } from "../../connection/interruption.ts";
import {
  addGateOptions,
  chooseProfile,
  dataDirectoryOption,
  gatewayOption,
  profileOption,
  pruneOption,
  type RepoOptions,
  undoOption,
} from "../../declared/options.ts";
import { countsText, driftLines } from "../../declared/plan-view.ts";
import { formatPlanned, noteLines, plannedToJson } from "../../declared/planned-view.ts";
import { connectionLines, connectionsJson } from "../../output/connections.ts";
import { PLAIN } from "../../output/paint.ts";
import { refusalJson, refusalLines } from "../../output/refusals.ts";
import type { Session } from "../../session.ts";
import { commitText, showWarnings } from "../shared/commit-result.ts";
import { previewConnectionChanges } from "../shared/preview-connections.ts";
import type { ChangeOptions, Draft, Report } from "./draft.ts";
import { runChange } from "./run-change.ts";

const NOTHING_WRITTEN = "nothing was written (--dry-run)";

/** Options of `ringwall apply --repo`, including those shared with `--file`. */
export interface ApplyRepoOptions extends Omit<RepoOptions, "repo">, ChangeOptions {
  readonly repo?: string;
  readonly base?: string;
  readonly diff?: boolean;
  readonly prune?: boolean;
}

/** Adds the options of `ringwall apply --repo`; `--profile ignition` writes a data directory. */
export function addApplyRepoOptions(command: Command): Command {
  return addGateOptions(
    command
      .option("--repo <path>", "declared repo (configuration directory) to apply as a whole")
      .addOption(gatewayOption())
      .addOption(profileOption())
      .addOption(dataDirectoryOption())
      .option("--base <path>", "last applied repo, used to detect changes made outside it")
      .option("--diff", "with --repo, also show the diff, with secrets redacted")
      .addOption(pruneOption())
      .addOption(undoOption()),
  );
}

/**
 * Plans the repo, checks the safety gates and applies the plan: as one commit, or as one directory
 * swap for the Ignition profile.
 */
export async function applyRepo(
  session: Session,
  options: ApplyRepoOptions & { readonly repo: string },
): Promise<void> {
  const chosen = chooseProfile(options);
  const repo = await readDeclaredRepo(session, chosen.profile, options, "references");
  showWarnings(session, repo.warnings);
  const wait = options.dryRun !== true && options.wait !== false;
  const plan = () => makePlan(session, chosen, repo, { ...options, wait });
  if (chosen.kind === "ignition")
    return applyToDirectory(session, chosen.dataDirectory, await plan(), options);
  await runChange(session, options, async () => draftApply(session, await plan(), options));
}

async function draftApply(
  session: Session,
  planned: PlanResult,
  options: ApplyRepoOptions,
): Promise<Draft> {
  const { out } = session;
  const { repo, change, unchecked } = planned;
  const dryRun = options.dryRun === true;
  const draft = await draftRepo(session, planned, options);
  const document = plannedToJson(planned, options);
  const sourceOf = (key: string) => {
    const source = repo.rendered.sources.get(key);
    return source === undefined
      ? undefined
      : { file: `${repo.folder}${source}`, line: 0, lineOffset: 0 };
  };
  if (unchecked !== undefined && unchecked.fromGit === undefined)
    out.warn(uncheckedText(unchecked));
  // Only a commit records a rewritten history, even if no document has changed.
  const knownRoot = planned.lastApply?.commit.gitRoot ?? "";
  const isNewHistory = knownRoot !== "" && knownRoot !== draft.change.gitRoot;
  return {
    ...draft,
    explain: (refusal) => withClosedConnections(session, planned, refusal),
    locate: sourceOf,
    findWarnings: (comparison) =>
      findDanglingReferences(
        comparison,
        change.puts,
        (unit) => sourceOf(`environment/${unit}`) ?? sourceOf(`core/${unit}`),
      ),
    settled: dryRun || isNewHistory ? undefined : settledReport(session, planned, document),
    report: ({ commit, warnings }) => {
      const data = { ...document, warnings: [...document.warnings, ...warnings] };
      const lines = formatPlanned(planned, out, options);
      if (dryRun) return { data, lines, closing: [NOTHING_WRITTEN] };
      const headline = `${commitText(commit)} in ${repo.target.environment}`;
      return { data: { ...data, unchanged: false }, lines: [...lines, headline] };
    },
  };
}

/** Returns undefined unless both the files and the ledger are as the repo declares them. */
function settledReport(
  { out }: Session,
  planned: PlanResult,
  data: Report["data"],
): Report | undefined {
  const { plan, lastApply, handOvers } = planned;
  if (plan.hasChanges || handOvers.taken.length > 0 || !isLedgerCurrent(planned)) return undefined;
  const notes = [...driftLines(plan, lastApply, out.paint), ...noteLines(planned, out.paint)];
  return { data, lines: [...notes, `nothing changed: ${countsText(plan)}`] };
}

/** Adds to the refusal of an emptied repo what its apply would close. */
async function withClosedConnections(
  session: Session,
  planned: PlanResult,
  refusal: OperatorError,
): Promise<OperatorError> {
  const flows =
    isEmptied(planned) &&
    (await previewConnectionChanges(session, await comparePlan(session, planned)));
  if (!flows) return refusal;
  const { lines = [], data } = refusal.details;
  return new OperatorError(refusal.code, refusal.message, {
    ...refusal.details,
    lines: [...lines, ...connectionLines(flows, PLAIN)],
    data: { ...data, connections: connectionsJson(flows) },
  });
}

/** A data directory has no commits, so this swaps its folders. */
async function applyToDirectory(
  session: Session,
  dataDirectory: string,
  planned: PlanResult,
  options: ApplyRepoOptions,
): Promise<void> {
  const { out } = session;
  const { repo, plan, reading } = planned;
  const dryRun = options.dryRun === true;
  const refusals = findRefusals({ repo: planned, plan }, options);
  const first = firstRefusal(refusals, dryRun);
  if (first !== undefined) throw first;
  const document = { ...plannedToJson(planned, options), dryRun };
  const lines = formatPlanned(planned, out, options);
  const print = ({ data, lines, closing = [] }: Report) =>
    out.result(data, () => [...lines, ...closing]);
  if (dryRun) {
    const errors = refusals.map(({ error }) => error);
    const data = { ...document, modes: NO_EFFECT, commit: null, refusals: errors.map(refusalJson) };
    return print({ data, lines, closing: [...refusalLines(errors, out.paint), NOTHING_WRITTEN] });
  }
  const settled = settledReport(session, planned, { ...document, unchanged: true, commit: null });
  if (settled !== undefined) return print(settled);
  await stopIfInterrupted(session.interrupted);
  await asOperatorError("", () =>
    writeDataDirectory(dataDirectory, repo.target.environment, {
      plan,
      ledger: nextLedger(planned, randomUUID()),
      fingerprint: reading.fingerprint ?? "",
    }),
  );
  print({
    data: { ...document, unchanged: false },
    lines: [...lines, `applied to ${dataDirectory}`],
  });
}
