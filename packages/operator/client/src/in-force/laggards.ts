import {
  AgentState,
  type Inputs,
  leavesPolicyIncomplete,
  type MissingAgent,
  type WorkloadStatus,
} from "@ringwall/wire";
import { convergenceOf } from "../change/convergence.ts";
import { listStatus, NOT_SYNCED, stateName } from "../fleet/status.ts";
import type { Operator } from "../operator.ts";
import { readRollout } from "./rollout-pages.ts";

/** A workload that may not enforce its latest policy. */
export interface Laggard extends Pick<MissingAgent, "workload" | "reason" | "detail"> {
  /** The commit of the policy that its agent has reported. Undefined if there is no such report. */
  readonly inputs: Inputs | undefined;
  /** True if even that policy may not be in force. */
  readonly mayLackRules: boolean;
}

/**
 * Lists the workloads that lack their latest policy, or whose agent cannot vouch for it. With
 * `countsSilent`, a workload that is offline or has the file backend counts even if it has acknowledged
 * that policy.
 */
export async function listLaggards(operator: Operator, countsSilent: boolean): Promise<Laggard[]> {
  const { converged, missing } = await convergenceOf(operator);
  if (converged && !countsSilent) return [];
  const named = new Map(missing.map((each) => [each.workload, each]));
  const laggards = new Map<string, Laggard>();
  // The answer names a limited number of workloads, and none that is only silent.
  for (const status of await listStatus(operator, [], NOT_SYNCED)) {
    const { workload, state, inputs } = status;
    if (state === AgentState.REMOVED) continue;
    const mayLackRules = isInDoubt(status) || (countsSilent && state === AgentState.OFFLINE);
    const isBehind = named.has(workload) || status.ackedVersion !== status.headVersion;
    if (!isBehind && !mayLackRules) continue;
    const { reason = reasonOf(state), detail = status.detail } = named.get(workload) ?? {};
    laggards.set(workload, { workload, reason, detail, inputs, mayLackRules });
  }
  // Another gateway may have answered the list, before it had read the latest versions.
  for (const { workload, reason, detail } of missing) {
    if (laggards.has(workload)) continue;
    laggards.set(workload, { workload, reason, detail, inputs: undefined, mayLackRules: true });
  }
  const inFiles = countsSilent ? await readRollout(operator, { notEnforcing: true }) : undefined;
  for (const { workload, reason, detail } of inFiles?.missing ?? []) {
    if (laggards.has(workload)) continue;
    laggards.set(workload, { workload, reason, detail, inputs: undefined, mayLackRules: true });
  }
  return [...laggards.values()];
}

function isInDoubt({ state, inputs, ackedDigest, notEnforced, problems }: WorkloadStatus): boolean {
  if (state === AgentState.HELD || state === AgentState.UNKNOWN) return true;
  if (inputs === undefined || ackedDigest.length === 0) return true;
  return notEnforced || problems.some(leavesPolicyIncomplete);
}

function reasonOf(state: AgentState): string {
  return state === AgentState.PENDING ? "behind" : stateName(state).toLowerCase();
}
