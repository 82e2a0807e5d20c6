import type { ReportWorkloadRequest, WorkloadRecord } from "@ringwall/wire";
import type { WriteContext } from "../guests/guest-rules.ts";
import { applyOperation } from "../writes/operation.ts";
import type { Registry } from "./registry.ts";

/** The registry as the Kubernetes adapter in the same process reads it, without any decoding. */
export interface LocalRegistry {
  /** The last sequence applied; 0 while the registry is incomplete. */
  revision(): number;
  records(): WorkloadRecord[];
  /** Returns the ids that have changed after a revision, or undefined if they are not all known. */
  changedSince(revision: number): string[] | undefined;
  /** True if sending the report would write nothing and return no problem. */
  isStored(report: ReportWorkloadRequest): boolean;
}

/** Returns a live view of the registry. */
export function localRegistry(
  { registry, scopes, hosts }: Pick<WriteContext, "scopes" | "hosts"> & { registry: Registry },
  isCaughtUp: () => boolean,
): LocalRegistry {
  const context = { scopes, hosts, wallMs: 0, removedFlag: undefined };
  return {
    revision: () => (isCaughtUp() ? registry.revision : 0),
    records: () => Array.from(registry.workloads(), ({ served }) => served),
    changedSince: (revision) => registry.log.since(revision)?.map(({ id }) => id),
    isStored(request) {
      const stored = registry.get(request.id);
      if (stored === undefined || stored.isUnreadable) return false;
      const contested = registry.indexes.addresses.shared;
      if (stored.record.addresses.some((address) => contested.has(address))) return false;
      const result = applyOperation(stored, { kind: "report", request }, context);
      return result.kind === "next" && !result.changed && result.problems.length === 0;
    },
  };
}
