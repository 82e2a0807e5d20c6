import { canIsolate, FleetModel, hostOf, sharedNodeOf, verdictInputsOf } from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import { matches } from "@ringwall/labels";
import {
  type EffectiveWorkload,
  effectiveWorkloads,
  type RulesetSpec,
  WORKLOAD_LABEL,
  workloadSpec,
} from "@ringwall/policy";
import type { WorkloadRecord } from "@ringwall/wire";
import type { Operator } from "../operator.ts";
import { type LiveConfiguration, readConfiguration } from "../tree/tree.ts";
import { findNotEnforcing } from "./not-enforcing.ts";
import { listWorkloads, type Registry } from "./registry.ts";
import { tryListStatus } from "./status.ts";

/** A snapshot of the fleet: the registry, the configuration and the effective workloads. */
export interface FleetSnapshot extends LiveConfiguration {
  readonly registry: Registry;
  /** Without the label by which a grant selects a workload. Match a ruleset's scope with `isInScope`. */
  readonly workloads: readonly EffectiveWorkload[];
  readonly records: ReadonlyMap<string, WorkloadRecord>;
}

/**
 * Reads the registry and configuration, and computes each workload's effective labels, modes and
 * outbounds. Reuses the documents in `known` if the head commit has not changed.
 */
export function readFleet(operator: Operator, known?: LiveConfiguration): Promise<FleetSnapshot> {
  return readSnapshot(operator, listWorkloads(operator), known);
}

/** Like `readFleet`, but with only these workloads, and the hosts and nodes on which their modes and states depend. */
export function readPartOfFleet(
  operator: Operator,
  ids: readonly string[],
): Promise<FleetSnapshot> {
  const listing = listWorkloads(operator, ids).then((named) => {
    const hosts = named.workloads.flatMap((record) => [hostOf(record), sharedNodeOf(record)]);
    const all = [...new Set([...ids, ...hosts.filter((id) => id !== "")])];
    return all.length > new Set(ids).size ? listWorkloads(operator, all) : named;
  });
  return readSnapshot(operator, listing);
}

async function readSnapshot(
  operator: Operator,
  listing: Promise<Registry>,
  known?: LiveConfiguration,
): Promise<FleetSnapshot> {
  const [live, registry] = await Promise.all([
    readConfiguration(operator, known, listing),
    listing,
  ]);
  return {
    ...live,
    registry,
    workloads: effectiveWorkloads(live.authored, registry.workloads.map(workloadSpec)),
    records: new Map(registry.workloads.map((record) => [record.id, record])),
  };
}

/** True if a ruleset applies to one of a snapshot's workloads. */
export function isInScope({ scope }: RulesetSpec, member: EffectiveWorkload): boolean {
  return matches(scope, WORKLOAD_LABEL in scope ? labelsForRules(member) : member.labels);
}

/** Returns the labels of one of a snapshot's workloads, with the one by which a grant selects it. */
export function labelsForRules({
  workload,
  labels,
}: EffectiveWorkload): EffectiveWorkload["labels"] {
  return { ...labels, [WORKLOAD_LABEL]: workload.id };
}

/**
 * Finds a workload by id. Throws OperatorError `refused`, suggesting similar ids, if it is absent.
 */
export function findWorkload(estate: FleetSnapshot, id: string): EffectiveWorkload {
  const found = estate.workloads.find(({ workload }) => workload.id === id);
  if (found !== undefined) return found;
  throw unknownWorkload(
    estate.workloads.map(({ workload }) => workload.id),
    id,
  );
}

/** Builds the error for a workload id that a request did not find, suggesting similar ids. */
export async function missingWorkload(operator: Operator, id: string): Promise<OperatorError> {
  const { workloads } = await listWorkloads(operator);
  return unknownWorkload(
    workloads.map((record) => record.id),
    id,
  );
}

function unknownWorkload(ids: readonly string[], id: string): OperatorError {
  const near = ids
    .filter((known) => known.includes(id) || id.includes(known) || known.startsWith(id.slice(0, 3)))
    .slice(0, 5);
  return new OperatorError("refused", `workload "${id}" is not in the registry`, {
    hint:
      near.length > 0
        ? `did you mean ${near.join(", ")}?`
        : "`ringwall get workloads` lists them; `ringwall workload admit` creates one",
  });
}

/** Builds the model of these workloads. If no gateway answers, every agent's ports are unknown. */
export async function readFleetModel(
  operator: Operator,
  records: readonly WorkloadRecord[],
): Promise<FleetModel> {
  return fleetModel(records, await tryListStatus(operator));
}

/** Builds the model of the workloads and statuses that a caller has. */
export function fleetModel(...known: ConstructorParameters<typeof FleetModel>): FleetModel {
  return new FleetModel(...known);
}

/** Returns a text that changes whenever a status changes in a way that affects a verdict. */
export function verdictInputs({ statuses }: FleetModel): string {
  return Array.from(statuses.values(), verdictInputsOf).join();
}

/** Like `verdictInputs`, for what the matrix and connection tests read. */
export function reportInputs({
  alwaysAccept,
  exemptions,
  unknown,
  hosts,
  guests,
  statuses,
}: FleetModel): string {
  return JSON.stringify([
    [...alwaysAccept.keys()],
    [...exemptions],
    unknown,
    [...guests],
    Array.from(hosts.values(), (id) => canIsolate(statuses.get(id))),
    findNotEnforcing([...statuses.values()]),
  ]);
}
