import type { Registry } from "../registry/registry.ts";

/** Maximum workloads that a response names. */
const SHARED_NAMED = 10;

/**
 * Returns those of a workload's revoked keys that no other workload uses, and some of the workloads
 * that use the rest. An agent that runs several workloads has one key for all of them.
 */
export function separateSharedKeys(
  registry: Registry,
  id: string,
  revoked: readonly string[],
): { keys: string[]; sharedWith: string[] } {
  const unshared = new Set(revoked);
  const sharedWith: string[] = [];
  for (const { record } of revoked.length === 0 ? [] : registry.workloads()) {
    if (record.id === id || !record.keys.some((key) => revoked.includes(key))) continue;
    for (const key of record.keys) unshared.delete(key);
    sharedWith.push(record.id);
  }
  return { keys: [...unshared], sharedWith: sharedWith.sort().slice(0, SHARED_NAMED) };
}
