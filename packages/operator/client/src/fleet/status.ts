import { OperatorError } from "@ringwall/basics";
import {
  AgentState,
  EnforcementMode,
  type ListStatusRequest,
  type WorkloadStatus,
} from "@ringwall/wire";
import { type Operator, unwrapResponse } from "../operator.ts";
import { enumName } from "../text/enum-name.ts";

const PAGES_LIMIT = 10_000;
/** The gateway's maximum page size. */
const PAGE = 1_000;

/** Every state except SYNCED, which is the state of nearly all agents. */
export const NOT_SYNCED: readonly AgentState[] = [
  AgentState.PENDING,
  AgentState.DEGRADED,
  AgentState.HELD,
  AgentState.OFFLINE,
  AgentState.UNKNOWN,
  AgentState.REMOVED,
];

/**
 * Fetches delivery statuses, filtered by workload ids and states. An empty filter matches all. Reads
 * no further page once it has `most`.
 */
export async function listStatus(
  operator: Operator,
  ids: readonly string[] = [],
  states: readonly AgentState[] = [],
  most?: number,
): Promise<WorkloadStatus[]> {
  return listStatusPages(operator, { ids: [...ids], states: [...states] }, most);
}

/** Fetches pages of the statuses that match a filter, until it has all or `most` of them. */
export async function listStatusPages(
  operator: Operator,
  filter: Partial<
    Pick<
      ListStatusRequest,
      "ids" | "states" | "notEnforcing" | "missingAgents" | "unsupportedAgents"
    >
  >,
  most = Number.POSITIVE_INFINITY,
): Promise<WorkloadStatus[]> {
  const workloads: WorkloadStatus[] = [];
  let after = "";
  for (let page = 0; page < PAGES_LIMIT; page += 1) {
    const answer = unwrapResponse(
      "status.list",
      await operator.call("status.list", { ...filter, after, limit: PAGE }),
    );
    workloads.push(...answer.workloads);
    const last = answer.workloads.at(-1);
    if (!answer.more || last === undefined || workloads.length >= most) return workloads;
    after = last.workload;
  }
  throw new OperatorError("transport", `the status list exceeds ${PAGES_LIMIT} pages`);
}

/** Counts workloads by delivery state name. */
export async function countStates(operator: Operator): Promise<Readonly<Record<string, number>>> {
  const verb = "status.list";
  const answer = unwrapResponse(verb, await operator.call(verb, { limit: 1 }));
  return Object.fromEntries(
    answer.counts.map(({ state, workloads }) => [stateName(state), workloads]),
  );
}

/** Returns the display name of a delivery state. */
export function stateName(state: AgentState): string {
  return enumName(AgentState, state);
}

/** Returns the display name of an enforcement mode. */
export function modeName(mode: EnforcementMode): string {
  switch (mode) {
    case EnforcementMode.VISIBILITY:
      return "visibility";
    case EnforcementMode.SIMULATION:
      return "simulation";
    case EnforcementMode.ENFORCED:
      return "enforced";
    default:
      return "-";
  }
}

/** Like `listStatus`, but returns undefined if no gateway answers: rules can be evaluated without one. */
export async function tryListStatus(
  operator: Operator,
  ids: readonly string[] = [],
  states: readonly AgentState[] = [],
): Promise<WorkloadStatus[] | undefined> {
  try {
    return await listStatus(operator, ids, states);
  } catch (error) {
    if (error instanceof OperatorError && error.code !== "interrupted") return undefined;
    throw error;
  }
}

/** Asks once whether a gateway answers, for a command that must not wait for one. */
export async function hasGateway(operator: Operator): Promise<boolean> {
  try {
    await operator.call("status.list", { limit: 1 }, { once: true });
    return true;
  } catch (error) {
    if (error instanceof OperatorError) return false;
    throw error;
  }
}
