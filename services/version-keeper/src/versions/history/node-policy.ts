import { readLast, type Task } from "@ringwall/actor";
import { namedNodeRoute } from "@ringwall/rendered";
import { HEADER, partitionOf } from "@ringwall/streams";
import type { WorkloadPolicy } from "@ringwall/wire";
import type { KeeperLogs } from "../../context.ts";
import type { ContentStore } from "../content/content-store.ts";

/** The policy that holds a pod's routes for all pods. */
export interface NodePolicy {
  readonly id: string;
  readonly policy: WorkloadPolicy;
}

/**
 * Returns the latest policy of a pod's node. Undefined if the pod's `own` policy names no route of it, or
 * if there is none. Throws EffectFailed.
 */
export function* readNodePolicy(
  { names, versions }: KeeperLogs,
  content: ContentStore,
  pod: string,
  own: WorkloadPolicy,
): Task<NodePolicy | undefined> {
  if (!own.outboundRoutes.some(namedNodeRoute)) return undefined;
  const record = yield* readLast("REGISTRY", names.registryWorkload(partitionOf(pod), pod));
  const id = record?.headers[HEADER.host];
  const head = id && versions.heads.get(id);
  if (!id || !head || head.digest === "") return undefined;
  const reading = yield* content.policy(head.digest, head.version, true);
  return reading.ok ? { id, policy: reading.policy } : undefined;
}
