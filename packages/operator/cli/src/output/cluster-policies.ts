import { type Configuration, clusterHoldReason } from "@ringwall/policy";
import type { Out } from "./out.ts";

/** Warns if an answer is computed without the cluster's current policies. */
export function warnIfClusterHeld(out: Out, configuration: Configuration): void {
  const reason = clusterHoldReason(configuration);
  if (reason !== undefined) out.warn(`answers for pods may be wrong, because ${reason}`);
}
