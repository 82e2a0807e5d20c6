import { FleetModel } from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import {
  type Configuration,
  effectiveWorkloads,
  type WorkloadSpec,
  workloadSpec,
} from "@ringwall/policy";
import type { Inputs, WorkloadRecord } from "@ringwall/wire";
import { mergeBeforeAfter } from "../change/before-after.ts";
import { type ConnectionEffect, computeConnectionEffect } from "../change/connection-effect.ts";
import { readFleetModel } from "../fleet/fleet.ts";
import { listWorkloads } from "../fleet/registry.ts";
import { hasGateway } from "../fleet/status.ts";
import { type Operator, unwrapResponse } from "../operator.ts";
import { readConfigTree } from "../tree/config-tree.ts";
import { readParsedFiles } from "../tree/tree-reader.ts";

/** Beyond this many workloads or documents, the comparison would hold up every command for seconds. */
const MAX_COMPARED = 5_000;

/**
 * Computes what a stored commit has opened and closed. Unlike a preview, this does not delay the commit.
 * `base` is the head that it was made on, if there was one. `weakened` has the hosts that it took out of
 * enforced mode; by default, those that its documents no longer enforce. Throws OperatorError.
 */
export async function effectOfCommit(
  operator: Operator,
  base: Inputs | undefined,
  commit: Inputs,
  weakened?: readonly string[],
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
  const specs = records.map(workloadSpec);
  const [then, now] = [enforcedBy(sides.before, specs), enforcedBy(sides.after, specs)];
  const released = new Set(weakened ?? [...then].filter((id) => !now.has(id)));
  // The registry may already have the marks that follow from this commit.
  const workloads = specs.map((spec) => {
    if (released.has(spec.id)) return { ...spec, enforced: true };
    return now.has(spec.id) ? { ...spec, enforced: false } : spec;
  });
  return computeConnectionEffect({ ...sides, workloads, model }, [...released]);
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
