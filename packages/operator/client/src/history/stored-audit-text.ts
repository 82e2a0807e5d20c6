import type { AuditRecord } from "@ringwall/wire";

/** The facts that an audit record holds only as text. */
export interface StoredAuditFacts {
  /** True for a join request that a host signed itself, to renew its key. */
  readonly isRenewal: boolean;
  /** For an operation on workloads, their ids. */
  readonly workloads: readonly string[];
  /** True if the list of ids was cut short. */
  readonly isTruncated: boolean;
}

/**
 * The only reader of the wording of audit records, which have no fields for these facts. Stored
 * records have these forms: `who` is `host KEY` or `token KEY` for a join, and `target` is
 * `ID ID, details`, with a final `…` if it was too long.
 */
export function readStoredAuditText({
  verb,
  who,
  target,
}: Pick<AuditRecord, "verb" | "who" | "target">): StoredAuditFacts {
  const [ids = ""] = target.split(",");
  return {
    isRenewal: verb === "agent.join" && who.startsWith("host "),
    workloads: ids.split(" "),
    isTruncated: ids.endsWith("…"),
  };
}
