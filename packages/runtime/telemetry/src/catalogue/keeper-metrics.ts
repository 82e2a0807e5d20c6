import { findOperations } from "@ringwall/keys/operations";
import { counter, gauge, type MetricDescription } from "./metric.ts";

/** Metrics of the version-keeper. */
export const KEEPER_METRICS: readonly MetricDescription[] = [
  counter("ringwall_commits_total", "Commits stored"),
  counter("ringwall_commit_conflicts_total", "Commits rejected because of a concurrent commit"),
  counter(
    "ringwall_commit_fence_lost_total",
    "Commits revalidated after a concurrent write to CONFIG",
  ),
  counter(
    "ringwall_held_questions_malformed_total",
    "Malformed requests asking whether policy delivery is paused (held)",
  ),
  gauge(
    "ringwall_guard_seconds",
    "Period for which the guard requires complete flow data; 0 if --guard is auto or off",
  ),
  counter("ringwall_versions_advanced_total", "New policy versions assigned"),
  counter("ringwall_versions_malformed_total", "Malformed VERSIONS records"),
  counter(
    "ringwall_epochs_begun_total",
    "Times the policy version log was restarted after a loss or a restore",
  ),
  counter(
    "ringwall_claims_overruled_total",
    "Policies renumbered because an agent reported a conflicting version",
  ),
  counter(
    "ringwall_claims_malformed_total",
    "Malformed requests from gateways to resolve a policy version conflict",
  ),
  counter("ringwall_keeper_batches_ignored_total", "Rendered batches ignored", {
    reason: ["malformed", "below", "not-full", "unknown-commit"],
  }),
  counter(
    "ringwall_keeper_reopens_total",
    "Times the version-keeper reloaded a group of workloads after a failed write",
    {
      reason: ["fence-lost", "effect-failed"],
    },
  ),
  counter("ringwall_checkpoints_total", "Checkpoints written", { kind: ["config", "version"] }),
  counter("ringwall_checkpoints_failed_total", "Checkpoints that could not be written"),
  counter("ringwall_checkpoints_malformed_total", "Checkpoints that can't be read"),
  counter(
    "ringwall_log_trims_total",
    "Times old stream records were deleted because a checkpoint covers them",
  ),
  counter(
    "ringwall_content_rounds_total",
    "Runs of the cleanup that deletes unused policy content",
  ),
  counter(
    "ringwall_content_deleted_total",
    "Stored parts of policies deleted because nothing uses them",
  ),
  counter(
    "ringwall_content_damaged_total",
    "Stored parts of policies that are damaged (digest mismatch)",
  ),
  counter(
    "ringwall_content_wanted_total",
    "Requests to other services for missing parts of policies",
  ),
  counter("ringwall_alert_deliveries_total", "Attempts to deliver an alert to a sink", {
    result: ["delivered", "failed"],
  }),
  gauge("ringwall_server_problem", "1 while a server of the NATS cluster has this fault", {
    server: ["NAME"],
    kind: ["down", "no-store", "behind", "different", "clock"],
  }),
  gauge(
    "ringwall_quorum",
    "1 for the state of the NATS cluster's quorum, as this instance sees it",
    {
      state: ["ok", "at-risk", "lost", "unknown"],
    },
  ),
  gauge("ringwall_alert_sinks_failing", "Alert sinks that notifications do not reach"),
  counter("ringwall_api_failures_total", "API requests to the version-keeper that failed", {
    operation: findOperations(({ service }) => service === "version-keeper"),
    code: [
      "conflict",
      "held",
      "invalid",
      "not_found",
      "refused",
      "too_large",
      "unavailable",
      "wrong_environment",
    ],
  }),
];
