import { inboundTags, type Tags } from "@ringwall/routes";
import type { EffectiveWorkload } from "./effective.ts";

/** Returns the tags of every service row of every live workload: the possible route targets. */
export function servingTags(
  workloads: readonly Pick<EffectiveWorkload, "workload" | "labels">[],
): Tags[] {
  return workloads
    .filter(({ workload }) => workload.presence === "live")
    .flatMap(({ workload, labels }) =>
      workload.rows.map(({ service, metadata }) => inboundTags(service, labels, metadata)),
    );
}
