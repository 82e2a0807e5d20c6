import { counter, FAILURES, gauge, histogram, type MetricDescription } from "./metric.ts";

/** Metrics of the renderer. */
export const RENDERER_METRICS: readonly MetricDescription[] = [
  histogram("ringwall_render_seconds", "Time to render the policies for a batch of changes"),
  histogram("ringwall_render_emit_seconds", "Time to store a batch of rendered policies in NATS"),
  gauge("ringwall_render_workloads", "Workloads in the last render"),
  gauge("ringwall_render_skipped_rows", "Endpoint rows that the last render could not use"),
  gauge("ringwall_endpoints", "Service endpoints by health; no route uses an excluded one", {
    health: [
      "healthy",
      "terminating",
      "flapping",
      "stopped",
      "silent",
      "failing",
      "expired",
      "excluded",
    ],
  }),
  gauge(
    "ringwall_routes_unhealthy",
    "Called services whose route is in this state for some caller",
    {
      state: ["empty", "panicking", "fallback", "share-refused"],
    },
  ),
  counter("ringwall_render_changed_total", "Policies changed or removed by renders"),
  counter("ringwall_render_batches_total", "Batches stored", { kind: ["full", "delta"] }),
  counter(
    "ringwall_render_reloads_total",
    "Times the renderer reloaded its log after a failed write",
    {
      reason: FAILURES,
    },
  ),
  counter(
    "ringwall_render_lives_total",
    "Full reloads after a stream was recreated or rolled back",
  ),
  counter("ringwall_mark_failures_total", "Failed requests to record which hosts are enforced", {
    reason: FAILURES,
  }),
  counter("ringwall_content_put_total", "Policy content objects stored"),
  counter("ringwall_registry_unreadable_total", "Registry records that this build can't read"),
  counter("ringwall_unreadable_requests_total", "Requests that can't be read", {
    type: ["ContentWant"],
  }),
];
