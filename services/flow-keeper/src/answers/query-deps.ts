import {
  type FlowDirection,
  type FlowTable,
  type HostFlowStatus,
  withOngoingFlows,
} from "@ringwall/analysis";
import { type Configuration, configurationAt, withClusterPolicies } from "@ringwall/policy";
import type { FlowContext } from "../context.ts";
import type { Drafts } from "../estate/drafts.ts";
import type { HostStatuses } from "../estate/host-statuses.ts";
import type { RegistryView } from "../estate/registry-view.ts";
import type { FlowLog } from "../pages/flow-log.ts";

/** Dependencies of the `flow.*` operations. */
export interface OperationDeps {
  readonly context: FlowContext;
  readonly drafts: Drafts;
  readonly estate: RegistryView;
  readonly log: FlowLog;
  readonly hosts: HostStatuses;
}

/** What one query reads. Its flows and its gaps rest on the same snapshot of STATUS. */
export interface QueryDeps extends Omit<OperationDeps, "hosts"> {
  readonly statusOf: (workload: string) => HostFlowStatus | undefined;
  /** The tables of `log`, with current times for ongoing flows. */
  readonly tables: Readonly<Record<FlowDirection, FlowTable>>;
  /** Returns an authored configuration as it applies at the start of the query, with the cluster's policies. */
  readonly forAnalysis: (authored: Configuration) => Configuration;
}

/** Starts a query. STATUS is read when it is first needed. */
export function startQuery({ hosts, ...deps }: OperationDeps): QueryDeps {
  let statuses: ReadonlyMap<string, HostFlowStatus> | undefined;
  const statusOf = (workload: string) => {
    statuses ??= hosts.read();
    return statuses.get(workload);
  };
  const current = (table: FlowTable) =>
    table.view((id, days) => withOngoingFlows(days, () => statusOf(id)));
  const { inbound, outbound } = deps.log.tables;
  const tables = { inbound: current(inbound), outbound: current(outbound) };
  const { wallMs } = deps.context.moment();
  const forAnalysis = (authored: Configuration) =>
    withClusterPolicies(configurationAt(authored, wallMs), deps.estate.cluster);
  return { ...deps, statusOf, tables, forAnalysis };
}
