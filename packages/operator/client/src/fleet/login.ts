import type { WorkloadRecord } from "@ringwall/wire";

/**
 * Returns the ids of those `hosts` that have or had a key which NATS may accept. `records` is the whole
 * registry. A key that a workload outside `hosts` uses is left out, because it must stay valid.
 */
export function findLogins(
  hosts: readonly WorkloadRecord[],
  records: Iterable<WorkloadRecord>,
): string[] {
  const ids = new Set(hosts.map(({ id }) => id));
  const own = new Set(hosts.flatMap(keysOf));
  for (const { id, keys, revokedKeys, isLoginRevoked } of records) {
    if (!ids.has(id)) for (const key of keys) own.delete(key);
    if (isLoginRevoked) for (const key of revokedKeys) own.delete(key);
  }
  return hosts.filter((host) => keysOf(host).some((key) => own.has(key))).map(({ id }) => id);
}

function keysOf({ keys, revokedKeys }: WorkloadRecord): string[] {
  return [...keys, ...revokedKeys];
}
