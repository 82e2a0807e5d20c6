import { randomUUID } from "node:crypto";
import { OperatorError } from "@ringwall/basics";
import type { GateOptions } from "@ringwall/changes";
import {
  asOperatorError,
  checkDigest,
  confirmReverts,
  definitionsIn,
  findRefusals,
  hiddenRevocationError,
  isEmptied,
  makePlan,
  type PlanResult,
  readDeclaredRepo,
  runIdAfter,
  uncheckedText,
} from "@ringwall/changes";
import { findDanglingReferences, type NamedDocuments, NO_EFFECT } from "@ringwall/client";
import { type Ledger, sortPaths, writeLedger } from "@ringwall/declared";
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
import {
  formatPlanned,
  noteLines,
  plannedToJson,
  refusalJson,
  refusalLines,
} from "../../declared/planned-view.ts";
import { connectionLines, connectionsJson } from "../../output/connections.ts";
import { PLAIN } from "../../output/paint.ts";
import type { Session } from "../../session.ts";
import { commitText, showWarnings } from "../shared/commit-result.ts";
import { previewConnectionChanges } from "../shared/preview-connections.ts";
import type { ChangeOptions, Draft, Report } from "./draft.ts";
import { runChange } from "./run-change.ts";

/** Options of `ringwall apply --repo`, including those shared with `--file`. */
export interface ApplyRepoOptions extends Omit<RepoOptions, "repo">, GateOptions, ChangeOptions {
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

/** Drafts the plan's writes, deletions and updated ledger as a single commit. */
async function draftApply(
  session: Session,
  planned: PlanResult,
  options: ApplyRepoOptions,
): Promise<Draft> {
  const { out } = session;
  const operator = await session.operator();
  const { repo, change, checkout, undone, unchecked, handOvers } = planned;
  const dryRun = options.dryRun === true;
  const hidden = await hiddenRevocationError(operator, planned);
  const refusals = [
    ...handOvers.refusals,
    ...findRefusals(planned, options),
    ...(hidden && !options.override ? [hidden] : []),
  ];
  const document = plannedToJson(planned, options);
  const sourceOf = (key: string) => {
    const source = repo.rendered.sources.get(key);
    return source === undefined
      ? undefined
      : { file: `${repo.folder}${source}`, line: 0, lineOffset: 0 };
  };
  const drafted = await repoChange(planned, options, hidden !== undefined);
  // Only a commit records a rewritten history, even if no document has changed.
  const knownRoot = planned.lastApply?.commit.gitRoot ?? "";
  const isNewHistory = knownRoot !== "" && knownRoot !== drafted.gitRoot;
  return {
    change: drafted,
    named: repoDocuments(planned),
    uses: () =>
      [...repo.rendered.tree].flatMap(([path, content]) => [path, ...definitionsIn(path, content)]),
    findOwnerRefusal: () => (dryRun ? undefined : handOvers.refusals[0]),
    check: async () => {
      await confirmReverts(checkout, undone, options);
      if (unchecked !== undefined && unchecked.fromGit === undefined)
        out.warn(uncheckedText(unchecked));
      if (!dryRun) await passGates(session, planned, refusals, options);
    },
    locate: sourceOf,
    findWarnings: () =>
      findDanglingReferences(
        operator,
        change.puts,
        (unit) => sourceOf(`environment/${unit}`) ?? sourceOf(`core/${unit}`),
      ),
    settled: dryRun || isNewHistory ? undefined : settledReport(session, planned, document),
    report: ({ commit, warnings }) => {
      const data = { ...document, warnings: [...document.warnings, ...warnings] };
      const lines = formatPlanned(planned, out, options);
      if (dryRun) return dryRunReport(session, { data, lines }, refusals);
      const headline = `${commitText(commit)} in ${repo.target.environment}`;
      return { data: { ...data, unchanged: false }, lines: [...lines, headline] };
    },
  };
}

async function passGates(
  session: Session,
  planned: PlanResult,
  [refusal]: readonly OperatorError[],
  options: GateOptions,
): Promise<void> {
  checkDigest(planned.plan, options);
  if (refusal !== undefined) throw await withClosedConnections(session, planned, refusal);
}

function dryRunReport(
  { out }: Session,
  { data, lines }: Report,
  refusals: readonly OperatorError[],
): Report {
  return {
    data: { ...data, refusals: refusals.map(refusalJson) },
    lines,
    closing: [...refusalLines(refusals, out.paint), "nothing was written (--dry-run)"],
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

/** Names the repo's documents, and the deleted ones that were no other owner's. */
function repoDocuments({ repo, reading, authority, change }: PlanResult): NamedDocuments {
  const files = reading.config?.files ?? [];
  const live = new Set(files.map(({ path }) => path));
  const wasOthers = (path: string) =>
    authority?.findForeign([path], (each) => authority.owners.lastOwnerOf(each)).length === 1;
  const deleted = new Set(change.removals.map(({ path }) => path));
  const isNamed = (path: string) =>
    repo.rendered.tree.has(path) || deleted.has(path) || !(live.has(path) || wasOthers(path));
  return { files, isNamed };
}

/** Adds to the refusal of an emptied repo what its apply would close. */
async function withClosedConnections(
  session: Session,
  planned: PlanResult,
  refusal: OperatorError,
): Promise<OperatorError> {
  const flows = isEmptied(planned) && (await previewConnectionChanges(session, planned.change));
  if (!flows) return refusal;
  const { lines = [], data } = refusal.details;
  return new OperatorError(refusal.code, refusal.message, {
    ...refusal.details,
    lines: [...lines, ...connectionLines(flows, PLAIN)],
    data: { ...data, connections: connectionsJson(flows) },
  });
}

/** Returns the ledger (the list of files that the repo owns) as it will be after the apply. */
function nextLedger({ repo, plan, ownedOutOfScope }: PlanResult, runId: string): Ledger {
  return {
    gateway: repo.target.gateway,
    mode: repo.target.environment,
    renderSha256: repo.rendered.renderSha256,
    runId,
    files: sortPaths([...plan.owned, ...ownedOutOfScope]),
  };
}

/** True if applying would leave the ledger's name, render digest and file list unchanged. */
function isLedgerCurrent(planned: PlanResult): boolean {
  const { ledger } = planned;
  if (ledger === undefined) return false;
  const next = nextLedger(planned, ledger.runId);
  return (
    next.gateway === ledger.gateway &&
    next.renderSha256 === ledger.renderSha256 &&
    next.files.length === ledger.files.length &&
    next.files.every((path, index) => path === ledger.files[index])
  );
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
  const refusals = findRefusals(planned, options);
  const document = { ...plannedToJson(planned, options), dryRun };
  const lines = formatPlanned(planned, out, options);
  const print = ({ data, lines, closing = [] }: Report) =>
    out.result(data, () => [...lines, ...closing]);
  if (dryRun) {
    const data = { ...document, modes: NO_EFFECT, commit: null };
    return print(dryRunReport(session, { data, lines }, refusals));
  }
  await passGates(session, planned, refusals, options);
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

async function repoChange(
  planned: PlanResult,
  options: ApplyRepoOptions,
  isHidden: boolean,
): Promise<Draft["change"]> {
  const { repo, change, reading, checkout, lastApply } = planned;
  const head = reading.config?.commit;
  const { gateway, environment } = repo.target;
  const formerRepo = planned.ledger?.gateway ?? gateway;
  const message = options.message ?? (await checkout?.subject()) ?? `apply ${gateway}`;
  const overridden = (isEmptied(planned) && "emptied") || (isHidden && "hidden by an overlay");
  const reason = overridden && options.override ? ` (${overridden}: ${options.override})` : "";
  const why = options.allowDrift === undefined ? "" : ` (drift allowed: ${options.allowDrift})`;
  const ledger = await asOperatorError("", () =>
    writeLedger(nextLedger(planned, runIdAfter(head))),
  );
  return {
    base: { head, environment, files: [] },
    ...change,
    message: `${message}${why}${reason}`,
    ledger: ledger.bytes,
    repo: gateway,
    formerRepo: formerRepo === gateway ? "" : formerRepo,
    revision: checkout?.revision ?? "",
    gitRoot: (await checkout?.firstCommit()) ?? lastApply?.commit.gitRoot ?? "",
  };
}
