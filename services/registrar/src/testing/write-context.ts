import type { WorkloadRecord } from "@ringwall/wire";
import type { WriteContext } from "../guests/guest-rules.ts";
import { Scopes } from "../reports/scopes.ts";

/** Returns the context of a write to a registry with these records. Nodes join into `nodes`. */
export function writeContext(records = new Map<string, WorkloadRecord>()): WriteContext {
  return {
    scopes: new Scopes(),
    wallMs: 1,
    removedFlag: undefined,
    hosts: {
      get: (id) => records.get(id),
      dependents: (id) => [...records.values()].filter(({ host, node }) => (node || host) === id),
      holders: (address) =>
        new Set([...records.keys()].filter((id) => records.get(id)?.addresses.includes(address))),
      isNodeNamespace: (namespace) => namespace === "nodes",
    },
  };
}
