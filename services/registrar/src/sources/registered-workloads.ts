import type { Api } from "@ringwall/bus";
import { NodeRole, type WorkloadRecord, WorkloadSource } from "@ringwall/wire";
import { pause } from "./pause.ts";
import type { Log } from "./policy-feed.ts";

const RETRY_MS = 1_000;

/** The fields of a workload that are compared with the cluster. */
export type Registered = Pick<WorkloadRecord, "id" | "addresses" | "attributes" | "presence">;

/** The pods and nodes in the registry. */
export interface RegisteredWorkloads {
  readonly pods: readonly Registered[];
  readonly nodes: readonly Registered[];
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
  while (!signal.aborted) {
    try {
      const page = await api.call("workload.list", { filter, after, limit: 5_000 });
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
      await pause(RETRY_MS, signal);
    }
  }
  return { pods, nodes };
}
