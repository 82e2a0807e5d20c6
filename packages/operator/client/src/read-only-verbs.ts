import type { WatchName } from "@ringwall/wire";

/**
 * Read-only request-response verbs: the allowlist of the console's proxy. Any other verb is treated
 * as a write.
 */
export const READ_ONLY_VERBS: ReadonlySet<string> = new Set([
  "audit.list",
  "config.commits",
  "config.get-blob",
  "config.trace",
  "config.tree",
  "flow.check",
  "flow.groups",
  "flow.list",
  "flow.summary",
  "lease.get",
  "policy.get",
  "policy.history",
  "service.get",
  "service.list",
  "service.status",
  "status.convergence",
  "status.list",
  "workload.claims",
  "workload.list",
]);

/** Read-only streaming verbs, which the console's proxy also allows. */
export const READ_ONLY_STREAMS: readonly WatchName[] = ["version.watch", "workload.watch"];
