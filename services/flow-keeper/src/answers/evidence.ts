import { type FlowTable, missingEvidence, type Span } from "@ringwall/analysis";
import type { FlowGap } from "@ringwall/wire";
import type { HostStatuses } from "../estate/host-statuses.ts";

/**
 * Seconds by which flow data may lag. Agents poll the kernel every minute and send a heartbeat
 * every ten seconds, and gateways write STATUS every ten seconds.
 */
export const LAG_S = 180;

/** Returns a function that lists the gaps in a workload's flow data, from one STATUS snapshot taken at its first call. */
export function createGapLookup(
  table: FlowTable,
  hosts: HostStatuses,
  { sinceS, untilS }: Span,
): (workload: string) => readonly FlowGap[] {
  let reports: ReturnType<HostStatuses["read"]> | undefined;
  const span = { sinceS, untilS: untilS - LAG_S };
  return (workload) => {
    reports ??= hosts.read();
    return missingEvidence(table.days(workload), reports.get(workload), span);
  };
}
