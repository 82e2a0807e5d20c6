import { randomUUID } from "node:crypto";
import { OperatorError } from "@ringwall/basics";
import {
  confirmClosed,
  findDanglingReferences,
  modeLines,
  type NamedDocuments,
  NO_EFFECT,
  submit,
} from "@ringwall/client";
import { type Ledger, sortPaths, writeLedger } from "@ringwall/declared";
import { writeDataDirectory } from "@ringwall/declared/fs";
import type { CommitSummary } from "@ringwall/wire";
import type { Command } from "commander";
import { stopIfInterrupted } from "../../connection/interruption.ts";
import { readDeclaredRepo } from "../../declared/declared-repo.ts";
import { asOperatorError } from "../../declared/failure.ts";
import { checkDigest, findRefusals, isEmptied } from "../../declared/gates.ts";
import { runIdAfter } from "../../declared/live-snapshot.ts";
import { makePlan, type PlanResult } from "../../declared/make-plan.ts";
import {
  addGateOptions,
  chooseProfile,
  dataDirectoryOption,
  type GateOptions,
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
import { uncheckedText } from "../../declared/stale-check.ts";
import { confirmReverts } from "../../input/reverted-commits.ts";
import { connectionLines, connectionsJson } from "../../output/connections.ts";
import { flowVerdictJson, verdictLines } from "../../output/observed-flows.ts";
import { openConnectionLines } from "../../output/open-connections.ts";
import { PLAIN } from "../../output/paint.ts";
import type { Session } from "../../session.ts";
import {
  type CommitOptions,
  type CommitResult,
  commitJson,
  commitText,
  confirmLines,
  convergedLines,
  requireAccepted,
  showWarnings,
  toChangeOptions,
  waitIfRequested,
} from "../shared/commit-result.ts";
import {
  openConnectionNotice,
  previewConnectionChanges,
  previewEnforcing,
} from "../shared/preview-connections.ts";

/** Options of `ringwall apply --repo`, including those shared with `--file`. */
export interface ApplyRepoOptions extends Omit<RepoOptions, "repo">, GateOptions, CommitOptions {
  readonly repo?: string;
  readonly base?: string;
  readonly message?: string;
  readonly dryRun?: boolean;
  readonly all?: boolean;
  readonly diff?: boolean;
  readonly prune?: boolean;
  readonly wait?: number | true;
  readonly expectClosed?: number;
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
  const { out } = session;
  const chosen = chooseProfile(options);
  const repo = await readDeclaredRepo(session, chosen.profile, options, "references");
  const planned = await makePlan(session, chosen, repo, options);
  showWarnings(session, repo.warnings);
  const { checkout, undone, unchecked, change } = planned;
  await confirmReverts(checkout, undone, options);
  const refusals = findRefusals(planned, options);
  if (unchecked !== undefined && unchecked.fromGit === undefined)
    out.warn(uncheckedText(unchecked));
  const document = { ...plannedToJson(planned, options), dryRun: options.dryRun === true };
  if (options.dryRun === true) {
    const isLive = planned.reading.config !== undefined;
    const modes = isLive ? (await commit(session, planned, options)).modes : NO_EFFECT;
    const flows = isLive ? await previewConnectionChanges(session, change) : undefined;
    const connections = flows === undefined ? {} : { connections: connectionsJson(flows) };
    const { environment } = repo.target;
    const base = { head: planned.reading.config?.commit, environment, files: [] };
    const draft = { base, ...change, message: "", environment, dryRun: true };
    const seen = await previewEnforcing(session, draft, modes);
    out.result(
      {
        ...document,
        modes,
        ...connections,
        ...(seen && { seen: flowVerdictJson(seen) }),
        refusals: refusals.map(refusalJson),
        commit: null,
      },
      () => [
        ...formatPlanned(planned, out, options),
        ...modeLines(modes),
        ...(flows === undefined ? [] : connectionLines(flows, out.paint, options)),
        ...openConnectionLines(flows),
        ...(seen === undefined ? [] : verdictLines(seen, out.paint, options)),
        ...refusalLines(refusals, out.paint),
        "nothing was written (--dry-run)",
      ],
    );
    return;
  }
  checkDigest(planned.plan, options);
  if (refusals[0] !== undefined) throw await withClosedConnections(session, planned, refusals[0]);
  const isSettled = !planned.plan.hasChanges && isLedgerCurrent(planned);
  if (isSettled) {
    const head = planned.reading.config?.commit;
    const converged = await waitIfRequested(session, head, options.wait, repoDocuments(planned));
    const data = { ...document, unchanged: true, commit: null, ...(converged && { converged }) };
    out.result(data, () => [
      ...driftLines(planned.plan, planned.lastApply?.since, out.paint),
      ...noteLines(planned, out.paint),
      `nothing changed: ${countsText(planned.plan)}`,
      ...convergedLines(converged),
    ]);
    return;
  }
  if (chosen.kind === "ignition") {
    await stopIfInterrupted(session.interrupted);
    await writeData(chosen.dataDirectory, planned);
    out.result({ ...document, unchanged: false }, () => [
      ...formatPlanned(planned, out, options),
      `applied to ${chosen.dataDirectory}`,
    ]);
    return;
  }
  const committed = await commit(session, planned, options);
  const warnings = await findDanglingReferences(await session.operator(), change.puts, (unit) => {
    const { sources } = repo.rendered;
    const source = sources.get(`environment/${unit}`) ?? sources.get(`core/${unit}`);
    return source === undefined ? undefined : { file: `${repo.folder}${source}`, line: 0 };
  });
  showWarnings(session, [...committed.warnings, ...warnings]);
  const converged = await waitIfRequested(
    session,
    committed.commit,
    options.wait,
    repoDocuments(planned),
  );
  const notice = await openConnectionNotice(
    session,
    planned.reading.config?.commit,
    committed.commit,
  );
  const data = {
    ...document,
    unchanged: false,
    modes: committed.modes,
    warnings: [...document.warnings, ...committed.warnings, ...warnings],
    commit: commitJson(committed.commit),
    ...(converged === undefined ? {} : { converged }),
  };
  out.result(data, () => [
    ...formatPlanned(planned, out, options),
    `${commitText(committed.commit)} in ${repo.target.environment}`,
    ...modeLines(committed.modes),
    ...confirmLines(committed.commit),
    ...notice,
    ...convergedLines(converged),
  ]);
}

/** Names the repo's documents, and all that are gone, because an earlier apply may have deleted them. */
function repoDocuments({ repo, reading }: PlanResult): NamedDocuments {
  const files = reading.config?.files ?? [];
  const live = new Set(files.map(({ path }) => path));
  return { files, isNamed: (path) => repo.rendered.tree.has(path) || !live.has(path) };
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

async function writeData(dataDirectory: string, planned: PlanResult): Promise<void> {
  const { repo, plan, reading } = planned;
  await asOperatorError("", () =>
    writeDataDirectory(dataDirectory, repo.target.environment, {
      plan,
      ledger: nextLedger(planned, randomUUID()),
      fingerprint: reading.fingerprint ?? "",
    }),
  );
}

/** Submits the plan's writes, deletions and updated ledger as a single commit. */
async function commit(
  session: Session,
  planned: PlanResult,
  options: ApplyRepoOptions,
): Promise<CommitResult> {
  const { repo, change, reading, checkout } = planned;
  const head: CommitSummary | undefined = reading.config?.commit;
  const { gateway, environment } = repo.target;
  const formerRepo = planned.ledger?.gateway ?? gateway;
  const message = options.message ?? (await checkout?.subject()) ?? `apply ${gateway}`;
  const retired = isEmptied(planned) && options.override ? ` (emptied: ${options.override})` : "";
  const why = options.allowDrift === undefined ? "" : ` (drift allowed: ${options.allowDrift})`;
  const ledger = await asOperatorError("", () =>
    writeLedger(nextLedger(planned, runIdAfter(head))),
  );
  const outcome = await submit(await session.operator(), {
    base: { head, environment, files: [] },
    ...change,
    message: `${message}${why}${retired}`,
    environment,
    dryRun: options.dryRun === true,
    ledger: ledger.bytes,
    repo: gateway,
    ...(formerRepo === gateway ? {} : { formerRepo }),
    ...(checkout === undefined ? {} : { revision: checkout.revision }),
    ...toChangeOptions(options),
    checkModes: (effect) => confirmClosed(effect, options.expectClosed),
  });
  return requireAccepted(outcome, (file) => {
    const source = repo.rendered.sources.get(file);
    return source === undefined ? undefined : { file: `${repo.folder}${source}`, lineOffset: 0 };
  });
}
