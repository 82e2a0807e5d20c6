import { create } from "@bufbuild/protobuf";
import { count, OperatorError } from "@ringwall/basics";
import {
  type FleetSummary,
  findNotEnforcing,
  type HeadSummary,
  latestRenderSummary,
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
  type KeylessWorkloads,
  type RenderSummary,
  type WorkloadRecord,
  WorkloadRecordSchema,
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
export function surveyFacts(survey: Survey): Facts {
  const { services, unresponsive, hungInstances, servers } = survey;
  const rendered = latestRenderSummary(services);
  const heldReason = rendered?.clusterHoldReason ?? "";
  return {
    ...serviceFacts(services),
    ...renderFacts(rendered),
    kubernetes: rendered?.followsCluster
      ? { policies: 0, heldReason, problems: [], problemCount: 0 }
      : undefined,
    unresponsive,
    hungInstances,
    servers,
    unread: listUnread(survey, rendered),
  };
}

/**
 * Reads the facts of every critical problem but `expired`, with the rights of the monitor role. Without
 * a ready gateway the workloads are unknown, and that gateway is the problem. Throws OperatorError.
 */
export async function readHealthFacts(operator: Operator, survey: Survey): Promise<Facts> {
  const { services } = survey;
  if (!services.some(({ service, ready }) => service === "agent-gateway" && ready))
    return surveyFacts(survey);
  const records = (keylessWorkloads(services)?.workloads ?? []).map(({ id, leased }) =>
    create(WorkloadRecordSchema, { id, leased, enforced: true }),
  );
  const { quarantined = [] } = latestRenderSummary(services) ?? {};
  const statuses = await Promise.all([
    readSuspectStatuses(operator, services),
    listStatusOf(operator, quarantined),
  ]);
  return {
    ...surveyFacts(survey),
    ...workloadFacts(unique(statuses.flat()), quarantined),
    // A host that has a key needs no record: the gateway says whether it is enforced.
    records: new Map(records.map((record) => [record.id, record])),
  };
}

/**
 * Reads every fact that the viewer role may, which includes those of `readHealthFacts`. Throws
 * OperatorError.
 */
export async function readFacts(
  operator: Operator,
  survey: Survey,
  { head, waiting, hasAlertSinks }: HeadSummary,
  { heldReason, offline }: ConvergenceResponse,
  maxPending?: number,
): Promise<FleetFacts> {
  const { services } = survey;
  const [suspect, absent, fleet] = await Promise.all([
    readSuspectStatuses(operator, services, heldReason, maxPending),
    offline === 0 ? [] : listStatus(operator, [], [AgentState.OFFLINE], MAX_OFFLINE_CHECKED),
    readFleetSummary(operator, services, head?.inputs?.configSequence ?? 0n).catch(asUnknown),
  ]);
  const { quarantined = [] } = fleet ?? {};
  const statuses = unique([...suspect, ...absent, ...(await listStatusOf(operator, quarantined))]);
  const workloads = workloadFacts(statuses, quarantined);
  const behind = (workloads.behind ?? []).map(({ workload }) => workload);
  return {
    ...surveyFacts(survey),
    ...workloads,
    ...(fleet?.rendered && {
      ...renderFacts(fleet.rendered),
      unread: listUnread(survey, fleet.rendered),
    }),
    ...(fleet && { kept: fleet.kept, kubernetes: await readClusterStatus(operator, fleet) }),
    heldReason,
    waiting,
    hasAlertSinks,
    records: await readRecords(operator, behind).catch(asUnknown),
    fleet,
    notEnforcing: findNotEnforcing(statuses),
  };
}

/** Names the facts that are missing although their service is ready. */
function listUnread(
  { services, servers, isClustered }: Survey,
  rendered: RenderSummary | undefined,
): string[] {
  const ready = (name: string) => services.filter((each) => each.ready && each.service === name);
  const hasCommit = ready("version-keeper").some(({ inputs }) => inputs !== undefined);
  const keyless = keylessWorkloads(services);
  const unlisted = keyless === undefined ? 0 : keyless.count - keyless.workloads.length;
  const unlistedQuarantines = rendered ? rendered.quarantineCount - rendered.quarantined.length : 0;
  return [
    isClustered &&
      servers === undefined &&
      "the NATS servers, because no version-keeper reports on them, and your role may not check them",
    hasCommit &&
      ready("renderer").length > 0 &&
      rendered === undefined &&
      "the routes, because no renderer has rendered a commit",
    unlisted > 0 && `${count(unlisted, "more enforced workload")} for which no agent can connect`,
    unlistedQuarantines > 0 && count(unlistedQuarantines, "more quarantine"),
  ].filter((text) => text !== false);
}

function keylessWorkloads(services: Survey["services"]): KeylessWorkloads | undefined {
  return services.find((each) => each.ready && each.keylessWorkloads)?.keylessWorkloads;
}

/**
 * Reads the workloads that are faulty or PENDING, the enforced ones for which no agent can connect, and
 * the hosts whose agent is missing, is unsupported or filters nothing.
 */
async function readSuspectStatuses(
  operator: Operator,
  services: Survey["services"],
  heldReason = "",
  maxPending?: number,
): Promise<WorkloadStatus[]> {
  const keyless = keylessWorkloads(services)?.workloads.map(({ id }) => id) ?? [];
  const lists = await Promise.all([
    listStatus(operator, [], listedStates(heldReason), MAX_FAULTY_CHECKED),
    listStatus(operator, [], [AgentState.PENDING], maxPending),
    listStatusOf(operator, keyless),
    listStatusPages(operator, { missingAgents: true }),
    listStatusPages(operator, { unsupportedAgents: true }),
    listStatusPages(operator, { notEnforcing: true }),
  ]);
  return unique(lists.flat());
}

/** To `listStatus`, no ids mean all workloads. */
async function listStatusOf(
  operator: Operator,
  ids: readonly string[],
): Promise<readonly WorkloadStatus[]> {
  return ids.length === 0 ? [] : listStatus(operator, ids);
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
