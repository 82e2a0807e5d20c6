import { FleetModel } from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import { type Configuration, effectiveWorkloads, type WorkloadSpec } from "@ringwall/policy";
import type { CommitSummary, Inputs, WorkloadRecord } from "@ringwall/wire";
import { type Configurations, mergeBeforeAfter } from "../change/before-after.ts";
import { type ConnectionEffect, computeConnectionEffect } from "../change/connection-effect.ts";
import { readFleetModel } from "../fleet/fleet.ts";
import { listWorkloads } from "../fleet/registry.ts";
import { hasGateway } from "../fleet/status.ts";
import { type Operator, unwrapResponse } from "../operator.ts";
import { analysisMerger } from "../tree/cluster-policies.ts";
import { readConfigTree } from "../tree/config-tree.ts";
import { readParsedFiles } from "../tree/tree-reader.ts";
import { type FoundCommit, idOf } from "./commits.ts";
import { PastOperator } from "./past-operator.ts";

/** Beyond this many workloads or documents, the comparison would hold up every command for seconds. */
const MAX_COMPARED = 5_000;

/** The first commit, or one just after a restart, can precede the recording of the fleet by this much. */
const RECORDING_DELAY_MS = 60_000;

/**
 * Computes what a stored commit has opened and closed. Unlike a preview, this does not delay the commit.
 * `base` is the head that it was made on, if there was one. Throws OperatorError.
 */
export async function effectOfCommit(
  operator: Operator,
  base: Inputs | undefined,
  commit: Inputs,
): Promise<ConnectionEffect> {
  // A commit needs no registrar, so do not wait for one that is down.
  unwrapResponse(
    "workload.list",
    await operator.call("workload.list", { limit: 1 }, { once: true }),
  );
  const { workloads: records } = await listWorkloads(operator, [], MAX_COMPARED + 1);
  checkSize(records, "workloads");
  const [older, newer] = await Promise.all([
    base && readConfigTree(operator, base.commitId),
    readConfigTree(operator, commit.commitId),
  ]);
  checkSize(newer.files, "documents");
  const [model, { configuration: before }] = await Promise.all([
    readModel(operator, records),
    readParsedFiles(operator, older?.files ?? []),
  ]);
  const tree = await readParsedFiles(operator, newer.files);
  const documents = { before, after: tree.configuration, tree, lost: [] };
  const unixMs = newer.commit && Number(newer.commit.timeUnixMs);
  const sides = await mergeBeforeAfter(operator, documents, model, unixMs);
  return effectOnFleet(operator, newer.commit, sides, model);
}

/** A past commit's effect, and the fleet that it was computed for. */
export interface PastEffect extends ConnectionEffect {
  readonly fleetSize: number;
  readonly fleetUnixMs: number;
}

/** Reads the fleet of a commit's time. Throws OperatorError, also if it is not known. */
export function fleetOfCommit(live: Operator, commit: CommitSummary): Promise<PastOperator> {
  return PastOperator.open(live, Number(commit.timeUnixMs), RECORDING_DELAY_MS);
}

/** Computes a past commit's effect on the workloads of its time. Throws OperatorError, also if those are not known. */
export async function pastEffect(
  live: Operator,
  { commit, parent }: FoundCommit,
  known?: PastOperator,
): Promise<PastEffect> {
  const unixMs = Number(commit.timeUnixMs);
  const operator = known ?? (await fleetOfCommit(live, commit));
  const filesOf = async (id: Uint8Array | undefined) =>
    readParsedFiles(operator, id ? (await readConfigTree(operator, id)).files : []);
  const { configuration: older } = await filesOf(parent && idOf(parent));
  const tree = await filesOf(idOf(commit));
  const { workloads, statuses, unixMs: fleetUnixMs } = operator.fleet;
  const merge = await analysisMerger(operator, [older, tree.configuration], { workloads });
  const [was, after] = [merge(older, unixMs), merge(tree.configuration, unixMs)];
  // The commit that marks a deadline changes nothing but the time.
  const isDeadline = parent !== undefined && JSON.stringify(was) === JSON.stringify(after);
  const before = isDeadline ? merge(older, Number(parent.timeUnixMs)) : was;
  // After a gap in the history, the fleet can have the marks of later commits.
  const isLater = operator.fleet.sequence > Number(commit.inputs?.configSequence);
  const later = isLater ? [(await filesOf(operator.fleet.commitId)).configuration] : [];
  const effect = await effectOnFleet(
    live,
    commit,
    { before, after, tree, lost: [] },
    new FleetModel(workloads, statuses),
    later,
  );
  return { ...effect, fleetSize: workloads.length, fleetUnixMs };
}

/** The registry's `enforced` marks in `model` may be from before the commit, or may follow from it or a `later` one. */
async function effectOnFleet(
  operator: Operator,
  commit: CommitSummary | undefined,
  sides: Configurations,
  model: FleetModel,
  later: readonly Configuration[] = [],
): Promise<ConnectionEffect> {
  const sequence = commit?.inputs?.configSequence ?? 0n;
  const weakened = new Set(commit?.weakens ? await readWeakened(operator, sequence) : []);
  const declared = new Set(
    [sides.after, ...later].flatMap((each) => [...enforcedBy(each, model.workloads)]),
  );
  const workloads = model.workloads.map((spec) => {
    if (weakened.has(spec.id)) return { ...spec, enforced: true };
    const markedAt = model.records.get(spec.id)?.enforcedAt?.configSequence ?? 0n;
    return declared.has(spec.id) && markedAt >= sequence ? { ...spec, enforced: false } : spec;
  });
  return computeConnectionEffect({ ...sides, workloads, model }, [...weakened]);
}

async function readWeakened(operator: Operator, configSequence: bigint): Promise<string[]> {
  const answer = await operator.call("config.trace", { configSequence, onlyWeakens: true });
  return unwrapResponse("config.trace", answer).weakens;
}

function checkSize({ length }: readonly unknown[], what: string): void {
  if (length <= MAX_COMPARED) return;
  throw new OperatorError("refused", `there are over ${MAX_COMPARED} ${what}`);
}

/** A commit needs no gateway either. Without one, the agents' ports are unknown. */
async function readModel(
  operator: Operator,
  records: readonly WorkloadRecord[],
): Promise<FleetModel> {
  return (await hasGateway(operator)) ? readFleetModel(operator, records) : new FleetModel(records);
}

function enforcedBy(configuration: Configuration, specs: readonly WorkloadSpec[]): Set<string> {
  const enforced = effectiveWorkloads(configuration, specs).filter(
    ({ declaredMode }) => declaredMode === "enforced",
  );
  return new Set(enforced.map(({ workload }) => workload.id));
}
