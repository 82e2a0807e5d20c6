import type { Api } from "@ringwall/bus";
import {
  NodeRole,
  type ReportWorkloadRequest,
  type WorkloadRecord,
  WorkloadSource,
} from "@ringwall/wire";
import { pause } from "./pause.ts";
import type { Log } from "./policy-feed.ts";

const RETRY_MS = 1_000;

/** After a failure, pages shrink, in case the registrar was too busy to answer in time. */
const MAX_PAGE = 1_000;
const MIN_PAGE = 100;

/** The fields of a workload that are compared with the cluster. */
export type Registered = Pick<WorkloadRecord, "id" | "addresses" | "attributes" | "presence">;

/** The pods and nodes in the registry. */
export interface RegisteredWorkloads {
  readonly pods: readonly Registered[];
  readonly nodes: readonly Registered[];
}

/** True if the reported pod is registered with the same UID and addresses. Other fields may differ. */
export function isRegisteredAs(
  pod: Registered | undefined,
  report: ReportWorkloadRequest,
): boolean {
  return (
    pod !== undefined &&
    pod.attributes.uid === report.attributes.uid &&
    pod.addresses.length === report.addresses.length &&
    report.addresses.every((address) => pod.addresses.includes(address))
  );
}

/** Lists the registry, retrying until it answers. The result is incomplete if the signal aborts. */
export async function readRegistered(
  { api, log }: { readonly api: Api; readonly log: Log },
  signal: AbortSignal,
  filter: { readonly ids?: string[]; readonly selector?: string } = {},
): Promise<RegisteredWorkloads> {
  const pods: Registered[] = [];
  const nodes: Registered[] = [];
  let after = "";
  let limit = MAX_PAGE;
  while (!signal.aborted) {
    try {
      const page = await api.call("workload.list", { filter, after, limit });
      if (page.error !== undefined) throw new Error(page.error.message);
      for (const { id, addresses, attributes, presence, source, nodeRole } of page.workloads) {
        const workload = { id, addresses, attributes, presence };
        if (source === WorkloadSource.KUBERNETES) pods.push(workload);
        else if (nodeRole === NodeRole.NODE) nodes.push(workload);
      }
      const last = page.workloads.at(-1);
      if (!page.more || last === undefined) break;
      after = last.id;
    } catch (error) {
      const detail = error instanceof Error ? error.message : String(error);
      log("warn", "the registry can't be listed; trying again", { detail });
      limit = Math.max(MIN_PAGE, Math.floor(limit / 2));
      await pause(RETRY_MS, signal);
    }
  }
  return { pods, nodes };
}
