import { counter, FAILURES, gauge, type MetricDescription } from "./metric.ts";

const ROW_REASONS = ["no_port_protocols", "port_not_typed", "port_not_listed"] as const;
const LAPSED_LEASE_STAGES = ["stale", "expired"] as const;

/** Metrics of the registrar. */
export const REGISTRAR_METRICS: readonly MetricDescription[] = [
  gauge("ringwall_registry_workloads", "Workloads in the registry"),
  gauge("ringwall_registry_revision", "Registry revision that this instance has read up to"),
  gauge("ringwall_registry_unreadable", "Records that this build can't read"),
  gauge("ringwall_registry_foreign_keys", "Keys in the REGISTRY bucket that belong to no workload"),
  counter("ringwall_registry_snapshots_total", "Snapshots of the registry that were written"),
  gauge("ringwall_refused_rows", "Stored endpoint rows that are currently refused", {
    reason: ROW_REASONS,
  }),
  counter("ringwall_refused_rows_total", "Stored endpoint rows that were refused when read", {
    reason: ROW_REASONS,
  }),
  counter("ringwall_rejected_rows_total", "Rows and annotations rejected from workload reports", {
    code: [
      "address_not_allowed",
      "check",
      "no_port_protocols",
      "outbound",
      "port",
      "port-conflict",
      "port-protocol-suffix",
      "port-reserved",
      "port-zero",
      "port_not_listed",
      "port_not_typed",
      "ports-entry",
      "primary-retyped",
      "protocol",
      "service-key",
      "service-ports",
      "service_not_allowed",
      "service_not_described",
      "service_not_listed",
      "unknown-annotation",
      "weight",
    ],
  }),
  gauge("ringwall_contested_addresses", "Addresses that several live workloads claim"),
  gauge("ringwall_registrar_watches", "Open workload watches"),
  gauge(
    "ringwall_registrar_leases",
    "Workloads by heartbeat status; reported only by the registrar that tracks heartbeats",
    {
      stage: ["live", "stale", "expired"],
    },
  ),
  counter(
    "ringwall_registrar_lapses_total",
    "Times a workload became stale or expired because its heartbeats stopped",
    {
      stage: LAPSED_LEASE_STAGES,
    },
  ),
  counter(
    "ringwall_registrar_lease_regrants_total",
    "Times the registrar restarted the heartbeat timeout of every workload",
    {
      reason: ["pause", "blind"],
    },
  ),
  gauge(
    "ringwall_mass_expiry",
    "1 while lease expiry is suspended because too many workloads are silent",
    {
      stage: LAPSED_LEASE_STAGES,
    },
  ),
  counter("ringwall_registrar_failed_writes_total", "Failed registry writes", {
    code: FAILURES,
  }),
  counter(
    "ringwall_registrar_unreadable_batches_total",
    "Workload heartbeat reports from gateways that the registrar can't read",
  ),
];
