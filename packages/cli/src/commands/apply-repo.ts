import { randomUUID } from "node:crypto";
import {
  confirmClosed,
  findDanglingReferences,
  modeLines,
  NO_EFFECT,
  submit,
} from "@ringwall/client";
import { type Ledger, sortPaths, writeLedger } from "@ringwall/declared";
import { writeDataDirectory } from "@ringwall/declared/fs";
import type { CommitSummary } from "@ringwall/wire";
import type { Command } from "commander";
import { stopIfInterrupted } from "../connection/interruption.ts";
import { readDeclaredRepo } from "../declared/declared-repo.ts";
import { asOperatorError } from "../declared/failure.ts";
import { checkGates } from "../declared/gates.ts";
import { runIdAfter } from "../declared/live-snapshot.ts";
import { makePlan, type PlanResult } from "../declared/make-plan.ts";
import {
  addGateOptions,
  chooseProfile,
  dataDirectoryOption,
  type GateOptions,
  gatewayOption,
  profileOption,
  type RepoOptions,
  undoOption,
} from "../declared/options.ts";
import { planChange } from "../declared/plan-change.ts";
import { countsText } from "../declared/plan-view.ts";
import { confirmReverts } from "../input/reverted-commits.ts";
import { connectionLines, connectionsJson } from "../output/connections.ts";
import type { Session } from "../session.ts";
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
} from "./commit-result.ts";
import { formatPlanned, plannedToJson } from "./plan.ts";
import { previewConnectionChanges } from "./preview-connections.ts";

/** Options of `ringwall apply --repo`, including those shared with `--file`. */
export interface ApplyRepoOptions extends Omit<RepoOptions, "repo">, GateOptions, CommitOptions {
  readonly repo?: string;
  readonly base?: string;
  readonly message?: string;
  readonly dryRun?: boolean;
  readonly all?: boolean;
  readonly diff?: boolean;
  readonly undo?: readonly string[];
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
  const repo = await readDeclaredRepo(session, chosen.profile, options);
  const planned = await makePlan(session, chosen, repo, options);
  showWarnings(session, repo.warnings);
  const { checkout, undone } = planned;
  await confirmReverts(checkout, undone, options);
  const document = { ...plannedToJson(planned, options), dryRun: options.dryRun === true };
  if (options.dryRun === true) {
    const isLive = planned.reading.config !== undefined;
    const modes = isLive ? (await commit(session, planned, options)).modes : NO_EFFECT;
    const change = planChange(planned.plan);
    const flows = isLive ? await previewConnectionChanges(session, change) : undefined;
    const connections = flows === undefined ? {} : { connections: connectionsJson(flows) };
    out.result({ ...document, modes, ...connections, commit: null }, () => [
      ...formatPlanned(planned, out, options),
      ...modeLines(modes),
      ...(flows === undefined ? [] : connectionLines(flows, out.paint, options)),
      "nothing was written (--dry-run)",
    ]);
    return;
  }
  checkGates(planned.plan, options, undone);
  const isSettled = !planned.plan.hasChanges && isLedgerCurrent(planned);
  if (isSettled) {
    const head = planned.reading.config?.commit;
    const converged = await waitIfRequested(session, head, options.wait);
    const data = { ...document, unchanged: true, commit: null, ...(converged && { converged }) };
    out.result(data, () => [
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
  const { puts } = planChange(planned.plan);
  const warnings = await findDanglingReferences(await session.operator(), puts, (unit) => {
    const { sources } = repo.rendered;
    const source = sources.get(`environment/${unit}`) ?? sources.get(`core/${unit}`);
    return source === undefined ? undefined : { file: `${repo.folder}${source}`, line: 0 };
  });
  showWarnings(session, [...committed.warnings, ...warnings]);
  const converged = await waitIfRequested(session, committed.commit, options.wait);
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
    ...convergedLines(converged),
  ]);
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

/** True if applying would leave the ledger's render digest and file list unchanged. */
function isLedgerCurrent(planned: PlanResult): boolean {
  const { ledger } = planned.reading;
  if (ledger === undefined) return false;
  const next = nextLedger(planned, ledger.runId);
  return (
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
  const { repo, plan, reading } = planned;
  const head: CommitSummary | undefined = reading.config?.commit;
  const { environment } = repo.target;
  const why = options.allowDrift === undefined ? "" : ` (drift allowed: ${options.allowDrift})`;
  const ledger = await asOperatorError("", () =>
    writeLedger(nextLedger(planned, runIdAfter(head))),
  );
  const outcome = await submit(await session.operator(), {
    base: { head, environment, files: [] },
    ...planChange(plan),
    message: `${options.message ?? `apply ${repo.target.gateway}`}${why}`,
    environment,
    dryRun: options.dryRun === true,
    ledger: ledger.bytes,
    ...(planned.checkout === undefined ? {} : { revision: planned.checkout.revision }),
    ...toChangeOptions(options),
    checkModes: (effect) => confirmClosed(effect, options.expectClosed),
  });
  return requireAccepted(outcome, (file) => {
    const source = repo.rendered.sources.get(file);
    return source === undefined ? undefined : { file: `${repo.folder}${source}`, lineOffset: 0 };
  });
}
