import { inboundTags, type Tags } from "@ringwall/routes";
import type { CheckSpec, RowSpec, WorkloadSpec } from "../model.ts";
import { type EndpointExclusion, Isolation } from "../quarantine/isolation.ts";
import type { EffectiveWorkload } from "./effective.ts";

/** The states in which routes may use an endpoint, from the most to the least likely to work. */
export const HEALTHS = [
  "healthy",
  "terminating",
  "flapping",
  "stopped",
  "silent",
  "failing",
  "expired",
] as const;

/**
 * - `terminating`: its pod is being deleted, but still serves.
 * - `flapping`: its health check passes, but has failed repeatedly.
 * - `stopped`: its agent has just stopped, as it does for a restart.
 * - `silent`: its agent sends no heartbeats.
 * - `failing`: its health check fails.
 * - `expired`: its lease has expired.
 */
export type Health = (typeof HEALTHS)[number];

/**
 * Why callers on another host cannot use a guest's local address.
 * - `not-published`: no port of its host leads to it.
 * - `address-taken`: the caller's host has a guest of its own there.
 */
type LocalExclusion = "not-published" | "address-taken";

/** An endpoint's health, or the reason why a route does not use it. */
export type EndpointState =
  | Health
  | EndpointExclusion
  | LocalExclusion
  | "reserved-address"
  | "weight-zero"
  | "draining"
  | "removed";

export function isHealth(state: EndpointState): state is Health {
  return HEALTHS.some((health) => health === state);
}

/** Returns the addresses at which a workload serves one of its rows. */
export function rowAddresses({ addresses }: WorkloadSpec, row: RowSpec): readonly string[] {
  return row.address ? [row.address] : addresses;
}

/** Returns the state of one address of a service row. */
export function endpointState(
  spec: WorkloadSpec,
  row: RowSpec,
  address: string,
  isolation: Isolation = Isolation.NONE,
): EndpointState {
  const exclusion = isolation.exclusion(spec, row, address);
  if (exclusion !== undefined) return exclusion;
  if (row.weight === 0) return "weight-zero";
  if (row.isTerminating && spec.presence !== "expired") return "terminating";
  if (spec.presence === "draining" || row.isDrained) return "draining";
  if (spec.presence === "expired") return spec.mayReturn ? "expired" : "removed";
  if ((row.passing ?? spec.passing)?.includes(address) === false) return "failing";
  const check = checkOfRow(spec, row);
  if (check?.silence === "silent") return "silent";
  // A restart may take longer than a lease needs to become stale.
  const silence = spec.silence ?? (spec.presence === "stale" ? "silent" : check?.silence);
  return silence ?? (check?.isFlapping ? "flapping" : "healthy");
}

/** Returns what is known of the health check that applies to a row, beyond where it passes. */
export function checkOfRow(spec: WorkloadSpec, row: RowSpec): CheckSpec | undefined {
  return row.passing === undefined ? spec.check : row.check;
}

/** Returns the tags of every service row that routes may use, whatever its health. */
export function servingTags(
  workloads: readonly Pick<EffectiveWorkload, "workload" | "labels">[],
  isolation: Isolation = Isolation.NONE,
): Tags[] {
  const isUsable = (spec: WorkloadSpec, row: RowSpec) => {
    const addresses = rowAddresses(spec, row);
    // A workload that has no address yet is about to serve.
    if (addresses.length === 0) return spec.presence === "live" && row.weight > 0 && !row.isDrained;
    return addresses.some((each) => isHealth(endpointState(spec, row, each, isolation)));
  };
  return workloads.flatMap(({ workload, labels }) =>
    workload.rows
      .filter((row) => isUsable(workload, row))
      .map(({ service, metadata }) => inboundTags(service, labels, metadata)),
  );
}
