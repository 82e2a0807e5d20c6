import { create } from "@bufbuild/protobuf";
import { type KeylessWorkloads, KeylessWorkloadsSchema } from "@ringwall/wire";
import type { Registry } from "../registry/registry.ts";

const MAX_LISTED = 500;

/** Lists, for `service.status`, the enforced workloads for which no agent can connect. */
export function listKeylessWorkloads(registry: Registry): KeylessWorkloads | undefined {
  const { enforcers } = registry.indexes;
  const workloads: { id: string; leased: boolean }[] = [];
  let count = 0;
  for (const enforcer of enforcers.terms()) {
    if (registry.get(enforcer)?.record.keys.length) continue;
    const ids = enforcers.of(enforcer);
    count += ids.size;
    for (const id of ids) {
      if (workloads.length === MAX_LISTED) break;
      workloads.push({ id, leased: registry.get(id)?.record.leased === true });
    }
  }
  return count === 0 ? undefined : create(KeylessWorkloadsSchema, { count, workloads });
}
