import { EffectFailed } from "@ringwall/actor";
import { messageOf } from "@ringwall/basics";
import type { Api, RecordStore } from "@ringwall/bus";
import type { Names } from "@ringwall/streams";
import { NodeRole, type ReportWorkloadRequest, type WorkloadRecord } from "@ringwall/wire";
import { isPod } from "../guests/guest-rules.ts";
import type { LocalRegistry } from "../registry/local-registry.ts";
import type { Log } from "./model-feed.ts";
import { pause } from "./pause.ts";

const RETRY_MS = 1_000;
const POLL_INTERVAL_MS = 20;

/** After a failure, pages shrink, in case the registrar was too busy to answer in time. */
const MAX_PAGE = 1_000;
const MIN_PAGE = 100;

/** The fields of a workload that are compared with the cluster. */
export type Registered = Pick<WorkloadRecord, "id" | "addresses" | "attributes" | "presence">;

type Listed = Registered & Pick<WorkloadRecord, "source" | "nodeRole">;

/** What reading this process's registry needs from the adapter. */
export interface LocalRegistryDeps {
  readonly registry: LocalRegistry;
  /** REGISTRY. */
  readonly records: RecordStore;
  readonly names: Names;
  readonly log: Log;
}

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
  const found: Listed[] = [];
  let after = "";
  let limit = MAX_PAGE;
  while (!signal.aborted) {
    try {
      const page = await api.call("workload.list", { filter, after, limit });
      if (page.error !== undefined) throw new Error(page.error.message);
      for (const { id, addresses, attributes, presence, source, nodeRole } of page.workloads) {
        found.push({ id, addresses, attributes, presence, source, nodeRole });
      }
      const last = page.workloads.at(-1);
      if (!page.more || last === undefined) break;
      after = last.id;
    } catch (error) {
      const detail = messageOf(error);
      log("warn", "the registry can't be listed; trying again", { detail });
      limit = Math.max(MIN_PAGE, Math.floor(limit / 2));
      await pause(RETRY_MS, signal);
    }
  }
  return podsAndNodes(found);
}

/**
 * Reads this process's registry, once it has every record that was stored before the call. The
 * result is incomplete if the signal aborts.
 */
export async function readLocalRegistered(
  { registry, records, names, log }: LocalRegistryDeps,
  signal: AbortSignal,
): Promise<RegisteredWorkloads> {
  let end: number | undefined;
  while (!signal.aborted) {
    try {
      end ??= (await records.readLast(names.registryAll))?.sequence ?? 0;
      if (registry.revision() >= end) break;
      await pause(POLL_INTERVAL_MS, signal);
    } catch (error) {
      if (!(error instanceof EffectFailed)) throw error;
      log("warn", "the registry can't be listed; trying again", { detail: error.message });
      await pause(RETRY_MS, signal);
    }
  }
  return podsAndNodes(registry.records());
}

function podsAndNodes(workloads: readonly Listed[]): RegisteredWorkloads {
  return {
    pods: workloads.filter(isPod),
    nodes: workloads.filter((each) => !isPod(each) && each.nodeRole === NodeRole.NODE),
  };
}
