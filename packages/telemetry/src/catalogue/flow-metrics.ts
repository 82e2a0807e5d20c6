import { counter, gauge, histogram, type MetricDescription } from "./metric.ts";

/** Metrics of the flow-keeper. */
export const FLOW_METRICS: readonly MetricDescription[] = [
  gauge("ringwall_flows", "Recorded flows in memory, counted separately for each day"),
  gauge("ringwall_flow_log_bytes", "Total size of the stored flow pages"),
  counter("ringwall_flow_pages_total", "Complete flow pages received", {
    result: ["stored", "older", "failed"],
  }),
  counter("ringwall_flow_trims_total", "Times the oldest flow pages were deleted to free space"),
  counter("ringwall_flow_unreadable_total", "Stored flow pages that this build can't read"),
  counter("ringwall_flow_checks_total", "Drafts checked against observed flows", {
    verdict: ["safe", "unsafe", "unknown"],
  }),
  histogram("ringwall_flow_check_seconds", "Time to check a draft against observed flows"),
];
