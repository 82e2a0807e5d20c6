import { type WorkloadRecord, WorkloadSource } from "./gen/ringwall/v1/registry_pb.ts";

/** True for a pod that has no traffic of its own to filter: it has not started, or uses its node's network. */
export function isPodWithoutAddress({ source, addresses, keys }: WorkloadRecord): boolean {
  return source === WorkloadSource.KUBERNETES && addresses.length === 0 && keys.length === 0;
}
