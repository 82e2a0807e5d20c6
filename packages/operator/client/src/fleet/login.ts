import type { WorkloadRecord } from "@ringwall/wire";

/**
 * True if NATS may accept a key that only this host has or had. `records` is the whole registry. A key
 * that another workload uses is left out, because it must stay valid.
 */
export function mayLogIn(record: WorkloadRecord, records: Iterable<WorkloadRecord>): boolean {
  const own = new Set([...record.keys, ...record.revokedKeys]);
  for (const { id, keys, revokedKeys, isLoginRevoked } of records) {
    if (id !== record.id) for (const key of keys) own.delete(key);
    if (isLoginRevoked) for (const key of revokedKeys) own.delete(key);
  }
  return own.size > 0;
}
