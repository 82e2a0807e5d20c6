/**
 * An Inventory names a host by its id, which another machine may take. So the registrar has a host's
 * Inventories removed before it frees the id. The history keeps them for a disposable host that returns.
 * The grants that name the host end for good.
 */
import type { Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import {
  type Configuration,
  differOnlyInQuarantineLabels,
  documentPath,
  enforceUntilRelease,
  findQuarantines,
  grantsByPath,
  isGrantPath,
  ownUnitName,
  QUARANTINE_LABEL,
  QUARANTINE_UNIT_HEADER,
  quarantineKey,
  workloadsNamedBy,
} from "@ringwall/policy";
import { type CommitEntry, encodeChange, type FileEntry, layerName } from "@ringwall/streams";
import type { ForgetHostRequest, RecallHostRequest } from "@ringwall/wire";
import type { HoldMonitor } from "../held/hold-monitor.ts";
import { requireStored } from "./commit-responses.ts";
import type { Committer } from "./committer.ts";
import { ownProposal, type Proposal } from "./confirm/proposal.ts";
import { changedPaths, pathOfKey } from "./permissions.ts";
import { type QuarantineDeps, readHeadDocuments } from "./quarantine/head-documents.ts";
import { fileAt } from "./quarantine/plan-rollback.ts";
import { keysOf, TreeDraft } from "./quarantine/tree-draft.ts";
import { findLastApplies } from "./repo-applies.ts";
import { readStoredLedger } from "./stored-ledger.ts";

interface FormerHostDeps extends QuarantineDeps {
  readonly committer: Committer;
  readonly held: HoldMonitor;
}

/** The names of the Inventories that named a removed workload. */
interface Forgotten {
  readonly removed: string[];
  readonly declared: string[];
}

const NO_CHANGE = { change: { puts: [], deletes: [] }, left: [] };

/** Handles `host.forget`. Throws ApiFailure and EffectFailed. */
export function* forgetHost(deps: FormerHostDeps, request: ForgetHostRequest): Task<Forgotten> {
  let documents: Forgotten = { removed: [], declared: [] };
  const response = yield* deps.committer.commitPlanned(() => {
    documents = { removed: [], declared: [] };
    return proposeForgetting(deps, request, documents);
  });
  requireStored(response);
  return documents;
}

/** Handles `host.recall`. Throws ApiFailure and EffectFailed. */
export function* recallHost(deps: FormerHostDeps, request: RecallHostRequest): Task<void> {
  requireStored(yield* deps.committer.commitPlanned(() => proposeRecall(deps, request)));
}

function* proposeForgetting(
  deps: FormerHostDeps,
  { workloads, machine, author }: ForgetHostRequest,
  { removed, declared }: Forgotten,
): Task<Proposal | undefined> {
  const { log } = deps.context.config;
  const cause = machine === "" ? `${author} deregisters it` : "it has left";
  const base = ownProposal(log, `forget ${workloads[0]}, because ${cause}`);
  const configuration = yield* readHeadDocuments(deps);
  const ids = new Set(workloads);
  const quarantined = findQuarantines(configuration)
    .map(({ workload }) => workload)
    .filter((id) => ids.has(id));
  if (machine !== "") yield* refuseDeparture(deps, quarantined);
  refuseBesideRollback(deps, configuration, workloads);
  const draft = new TreeDraft(deps, NO_CHANGE);
  for (const unit of configuration.inventory) {
    const { name, workload = "" } = unit;
    if (!ids.has(workload)) continue;
    const path = documentPath("Inventory", name);
    const files = yield* findDeclaredFiles(deps, path);
    const [file] = files.values();
    if (file !== undefined) declared.push(name);
    const isQuarantined = quarantined.includes(workload);
    const remaining = yield* draft.readUnit(file);
    if (isQuarantined && differOnlyInQuarantineLabels(unit, remaining)) continue;
    for (const key of keysOf(path)) draft.restore(key, files.get(key));
    if (isQuarantined) {
      const { labels, ...mode } = enforceUntilRelease(remaining);
      const marks = { ...labels, [QUARANTINE_LABEL]: quarantineKey(workload) };
      const edit = { ...mode, labels: marks };
      yield* draft.editOwnUnit(configuration, workload, edit, QUARANTINE_UNIT_HEADER);
    }
    if (changedPaths(draft.change).includes(path)) removed.push(name);
  }
  const grants = [...grantsByPath(configuration)];
  const naming = grants.filter(([, { spec }]) => workloadsNamedBy(spec).some((id) => ids.has(id)));
  for (const [path, { id }] of grants)
    if (naming.some(([, each]) => each.id === id)) draft.remove(path);
  return withChange({ ...base, forgetsMachine: machine }, draft);
}

/** A quarantined host that left could join with a clean record. A held store may have lost a quarantine. */
function* refuseDeparture({ held }: FormerHostDeps, quarantined: readonly string[]): Task<void> {
  if (quarantined.length > 0) throw new ApiFailure("refused", `${quarantined[0]} is quarantined`);
  const reason = yield* held.checkBeforeCommit();
  if (reason !== undefined) throw new ApiFailure("held", `the control plane is held: ${reason}`);
}

/** The automatic rollback could bring a removed Inventory back, or be cancelled. */
function refuseBesideRollback(
  { context }: FormerHostDeps,
  configuration: Configuration,
  workloads: readonly string[],
): void {
  const waiting = context.config.log.unconfirmed?.commit;
  if (waiting === undefined) return;
  const pending = new Set(changedPaths(waiting.change));
  const id = workloads.find((each) =>
    pending.has(documentPath("Inventory", ownUnitName(configuration, each))),
  );
  if (id === undefined) return;
  const message = `commit ${waiting.sequence} has changed the Inventory of ${id}, and awaits confirmation; first run \`ringwall confirm\`, with or without --reject`;
  throw new ApiFailure("refused", message);
}

/** Returns a document's copies as the repos last applied them, by key, starting with the one in force. */
function* findDeclaredFiles(deps: FormerHostDeps, path: string): Task<Map<string, FileEntry>> {
  const { log } = deps.context.config;
  const applies = [...(yield* findLastApplies(deps.blobs, log)).values()];
  const files = new Map<string, FileEntry>();
  for (const apply of applies.sort((a, b) => b.sequence - a.sequence)) {
    const listed = (yield* readStoredLedger(deps.blobs, apply.ledgerSha256))?.files ?? [];
    for (const key of keysOf(path)) {
      const file = fileAt(log, key, apply.sequence);
      if (file !== undefined && listed.includes(`${layerName(file)}/${path}`)) files.set(key, file);
    }
    if (files.size > 0) break;
  }
  return files;
}

function* proposeRecall(
  deps: FormerHostDeps,
  { workload, machine }: RecallHostRequest,
): Task<Proposal | undefined> {
  const { log } = deps.context.config;
  const base = ownProposal(log, `recall ${workload}, because it has returned`);
  const at = log.commits.findLastIndex(({ forgetsMachine }) => forgetsMachine === machine);
  const forgetting: CommitEntry | undefined = log.commits[at];
  if (forgetting === undefined || machine === "") return undefined;
  const written = new Set(log.commits.slice(at + 1).flatMap(({ change }) => changedPaths(change)));
  const draft = new TreeDraft(deps, NO_CHANGE);
  const { puts, deletes } = forgetting.change;
  for (const key of [...puts.map((file) => file.key), ...deletes])
    if (!written.has(pathOfKey(key)) && !isGrantPath(pathOfKey(key)))
      draft.restore(key, fileAt(log, key, forgetting.sequence - 1));
  // A newer Inventory of another name may have taken its place.
  return (yield* draft.isValid()) ? withChange(base, draft) : undefined;
}

function withChange(proposal: Proposal, { change }: TreeDraft): Proposal | undefined {
  if (changedPaths(change).length === 0) return undefined;
  return { ...proposal, request: { ...proposal.request, ...encodeChange(change) } };
}
