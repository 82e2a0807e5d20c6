import { Presence, type WorkloadRecord } from "@ringwall/wire";
import type { WorkloadSpec } from "./model.ts";

const PRESENCES: Readonly<Record<Presence, WorkloadSpec["presence"]>> = {
  [Presence.UNSPECIFIED]: "live",
  [Presence.LIVE]: "live",
  [Presence.STALE]: "stale",
  [Presence.DRAINING]: "draining",
  [Presence.EXPIRED]: "expired",
};

/**
 * Returns the name of a presence value. A value that this build does not know maps to `stale`, so
 * that it never removes the workload from peer sets.
 */
export function presenceName(presence: Presence): WorkloadSpec["presence"] {
  return PRESENCES[presence] ?? "stale";
}

/** Converts a stored workload record to the form used for rendering and analysis. */
export function workloadSpec(record: WorkloadRecord): WorkloadSpec {
  return {
    id: record.id,
    labels: record.labels,
    addresses: record.addresses,
    rows: record.rows.map((row) => ({
      service: row.service,
      address: row.address,
      port: row.port,
      ports: row.ports,
      portClasses: row.portClasses,
      weight: row.weight,
      metadata: row.metadata,
    })),
    outbounds: record.outbounds,
    presence: presenceName(record.presence),
    enforced: record.enforced,
  };
}
