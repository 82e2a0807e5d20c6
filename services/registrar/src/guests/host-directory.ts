import type { WorkloadRecord } from "@ringwall/wire";
import type { Registry } from "../registry/registry.ts";

/** What a write needs to know about other workloads, which may be in other partitions. */
export interface HostDirectory {
  get(id: string): WorkloadRecord | undefined;
  /** Returns the workloads that name this one as their host or their node. */
  dependents(id: string): readonly WorkloadRecord[];
  /** Returns the ids of the unexpired workloads that have this address. */
  holders(address: string): ReadonlySet<string>;
  /** True if Kubernetes nodes join into this namespace. */
  isNodeNamespace(namespace: string): boolean;
}

/** Returns a live view of the registry. */
export function hostDirectory(
  registry: Registry,
  isNodeNamespace: HostDirectory["isNodeNamespace"],
): HostDirectory {
  const get = (id: string) => registry.get(id)?.record;
  return {
    get,
    dependents: (id) => [...registry.indexes.hosts.of(id)].flatMap((each) => get(each) ?? []),
    holders: (address) => registry.indexes.addresses.of(address),
    isNodeNamespace,
  };
}
