import { NOT_ENFORCING_REASONS } from "@ringwall/problems";
import { type NotEnforcingCause, notEnforcingCause, type WorkloadStatus } from "@ringwall/wire";
import type { Operator } from "../operator.ts";
import { formatIdList } from "../text/id-list.ts";
import { listStatusPages } from "./status.ts";

/** A workload whose agent filters no packets. */
export interface NotEnforcing {
  readonly id: string;
  readonly cause: NotEnforcingCause;
}

/** Returns the agents among `statuses` that filter no packets. */
export function findNotEnforcing(statuses: readonly WorkloadStatus[]): NotEnforcing[] {
  return statuses.flatMap(({ workload: id, facts }) => {
    const cause = notEnforcingCause(facts);
    return cause === undefined ? [] : { id, cause };
  });
}

/** Fetches the agents that filter no packets. */
export async function listNotEnforcing(operator: Operator): Promise<NotEnforcing[]> {
  return findNotEnforcing(await listStatusPages(operator, { notEnforcing: true }));
}

/** Names the hosts that have the file backend, outside the example. Undefined if there are none. */
export function fileBackendText(workloads: readonly NotEnforcing[]): string | undefined {
  const ids = workloads.filter(({ cause }) => cause === "file-backend").map(({ id }) => id);
  if (ids.length === 0) return undefined;
  return `${formatIdList(ids)}: ${NOT_ENFORCING_REASONS["file-backend"]}`;
}
