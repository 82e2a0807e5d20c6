import { OperatorError } from "@ringwall/basics";
import {
  type FleetSummary,
  findNotEnforcing,
  type HeadSummary,
  listStatus,
  listStatusPages,
  listWorkloads,
  type NotEnforcing,
  type Operator,
  readClusterStatus,
  readFleetSummary,
  renderFacts,
  serviceFacts,
  workloadFacts,
} from "@ringwall/client";
import { FAULTY_STATES, type Facts } from "@ringwall/problems";
import {
  AgentState,
  type ConvergenceResponse,
  type WorkloadRecord,
  type WorkloadStatus,
} from "@ringwall/wire";
import type { Survey } from "../survey.ts";

/** Keeps `status` fast in a large fleet whose pods have no agent, or during an outage. */
export const MAX_OFFLINE_CHECKED = 5_000;
export const MAX_FAULTY_CHECKED = 5_000;
const IDS_PER_REQUEST = 500;

/** The facts of `status` and `doctor`, and what they also show of the same answers. */
export interface FleetFacts extends Facts {
  /** Undefined if the workloads or the configuration cannot be read. */
  readonly fleet: FleetSummary | undefined;
  readonly notEnforcing: readonly NotEnforcing[];
}

/** Returns the facts that need no further request. */
export function surveyFacts({ services, unresponsive, servers }: Survey): Facts {
  return { ...serviceFacts(services), unresponsive, servers };
}

/** Reads every fact that the viewer role may. Throws OperatorError. */
export async function readFacts(
  operator: Operator,
  survey: Survey,
  { head, waiting, hasAlertSinks }: HeadSummary,
  { heldReason, offline }: ConvergenceResponse,
): Promise<FleetFacts> {
  const { services } = survey;
  const [suspect, absent, fleet, leases] = await Promise.all([
    readSuspectStatuses(operator, heldReason),
    offline === 0 ? [] : listStatus(operator, [], [AgentState.OFFLINE], MAX_OFFLINE_CHECKED),
    readFleetSummary(operator, services, head?.inputs?.configSequence ?? 0n).catch(asUnknown),
    // The slot may be moving to another instance, which starts without a freeze.
    services.some(({ slots }) => slots.includes("registrar.leases"))
      ? operator.call("lease.get", {}).catch(asUnknown)
      : undefined,
  ]);
  const statuses = unique([...suspect, ...absent]);
  const workloads = workloadFacts(statuses);
  const behind = (workloads.behind ?? []).map(({ workload }) => workload);
  return {
    ...surveyFacts(survey),
    ...workloads,
    ...renderFacts(fleet?.rendered),
    heldReason,
    waiting,
    hasAlertSinks,
    records: await readRecords(operator, behind).catch(asUnknown),
    kept: fleet?.kept,
    kubernetes: fleet && (await readClusterStatus(operator, fleet)),
    freezes: leases?.frozen,
    fleet,
    notEnforcing: findNotEnforcing(statuses),
  };
}

/**
 * Reads the workloads that are faulty or PENDING, and the hosts whose agent is missing, is unsupported
 * or filters nothing. The monitor role may. Throws OperatorError.
 */
export async function readSuspectStatuses(
  operator: Operator,
  heldReason = "",
): Promise<WorkloadStatus[]> {
  const lists = await Promise.all([
    listStatus(operator, [], listedStates(heldReason), MAX_FAULTY_CHECKED),
    listStatus(operator, [], [AgentState.PENDING], MAX_FAULTY_CHECKED),
    listStatusPages(operator, { missingAgents: true }),
    listStatusPages(operator, { unsupportedAgents: true }),
    listStatusPages(operator, { notEnforcing: true }),
  ]);
  return unique(lists.flat());
}

/** Returns the states that `status` lists. A hold makes every agent HELD, so only its cause is reported. */
export function listedStates(heldReason: string): AgentState[] {
  return FAULTY_STATES.filter((state) => heldReason === "" || state !== AgentState.HELD);
}

/** Sorts by id. Of two answers about one workload, the first counts. */
function unique(statuses: readonly WorkloadStatus[]): WorkloadStatus[] {
  const byId = new Map([...statuses].reverse().map((status) => [status.workload, status]));
  return [...byId.values()].sort((a, b) => (a.workload < b.workload ? -1 : 1));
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
