import { OperatorError } from "@ringwall/basics";
import {
  FAULTY_STATES,
  type FleetSummary,
  findLeaseTracker,
  type HeadSummary,
  isOfflineAndBehind,
  listNotEnforcing,
  listStatus,
  listWorkloads,
  type Operator,
  readClusterStatus,
  readFleetSummary,
  type StatusFacts,
} from "@ringwall/client";
import { AgentState, type ConvergenceResponse, type WorkloadRecord } from "@ringwall/wire";
import type { Survey } from "../../../survey.ts";

/** Keeps `status` fast in a large fleet whose pods have no agent, or during an outage. */
export const MAX_OFFLINE_CHECKED = 5_000;
export const MAX_FAULTY_CHECKED = 5_000;
const IDS_PER_REQUEST = 500;

/** Reads what `ringwall status` derives its issues from. */
export async function readStatusFacts(
  operator: Operator,
  { services, servers }: Survey,
  { head, waiting, hasAlertSinks }: HeadSummary,
  { heldReason, offline }: ConvergenceResponse,
): Promise<StatusFacts & { readonly fleet: FleetSummary | undefined }> {
  const [faulty, absent, notEnforcing, fleet, leases] = await Promise.all([
    listStatus(operator, [], listedStates(heldReason), MAX_FAULTY_CHECKED),
    offline === 0 ? [] : listStatus(operator, [], [AgentState.OFFLINE], MAX_OFFLINE_CHECKED),
    listNotEnforcing(operator),
    readFleetSummary(operator, services, head?.inputs?.configSequence ?? 0n).catch(asUnknown),
    // The slot may be moving to another instance, which starts without a freeze.
    findLeaseTracker(services) && operator.call("lease.get", {}).catch(asUnknown),
  ]);
  const behind = absent.filter(isOfflineAndBehind).map(({ workload }) => workload);
  return {
    services,
    servers,
    heldReason,
    waiting,
    hasAlertSinks,
    statuses: [...faulty, ...absent],
    records: await readRecords(operator, behind).catch(asUnknown),
    notEnforcing,
    fleet,
    kubernetes: fleet && (await readClusterStatus(operator, fleet)),
    leases,
  };
}

/** Returns the states that `status` lists. A hold makes every agent HELD, so only its cause is reported. */
export function listedStates(heldReason: string): AgentState[] {
  return FAULTY_STATES.filter((state) => heldReason === "" || state !== AgentState.HELD);
}

async function readRecords(
  operator: Operator,
  ids: readonly string[],
): Promise<Map<string, WorkloadRecord>> {
  const records = new Map<string, WorkloadRecord>();
  for (let at = 0; at < ids.length; at += IDS_PER_REQUEST) {
    const { workloads } = await listWorkloads(operator, ids.slice(at, at + IDS_PER_REQUEST));
    for (const record of workloads) records.set(record.id, record);
  }
  return records;
}

function asUnknown(error: unknown): undefined {
  if (!(error instanceof OperatorError)) throw error;
}
