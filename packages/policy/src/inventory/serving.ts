import { inboundTags, type Tags } from "@ringwall/routes";
import type { RowSpec, WorkloadSpec } from "../model.ts";
import { Isolation } from "../quarantine/isolation.ts";
import type { EffectiveWorkload } from "./effective.ts";

/** Returns the addresses at which a workload serves one of its rows. */
export function rowAddresses({ addresses }: WorkloadSpec, row: RowSpec): readonly string[] {
  return row.address ? [row.address] : addresses;
}

/**
 * Returns the tags of every service row of every live workload: the possible route targets. Leaves
 * out a row if `isolation` excludes all of its addresses.
 */
export function servingTags(
  workloads: readonly Pick<EffectiveWorkload, "workload" | "labels">[],
  isolation: Isolation = Isolation.NONE,
): Tags[] {
  const isExcluded = (spec: WorkloadSpec, row: RowSpec) => {
    const addresses = rowAddresses(spec, row);
    return addresses.length > 0 && addresses.every((each) => isolation.exclusion(spec, row, each));
  };
  return workloads
    .filter(({ workload }) => workload.presence === "live")
    .flatMap(({ workload, labels }) =>
      workload.rows
        .filter((row) => !isExcluded(workload, row))
        .map(({ service, metadata }) => inboundTags(service, labels, metadata)),
    );
}
