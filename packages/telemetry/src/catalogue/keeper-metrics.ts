import { counter, gauge, type MetricDescription } from "./metric.ts";

/** Metrics of the version-keeper. */
export const KEEPER_METRICS: readonly MetricDescription[] = [
  counter("ringwall_commits_total", "Commits stored"),
  counter("ringwall_commit_conflicts_total", "Commits rejected because of a concurrent commit"),
  counter(
    "ringwall_commit_fence_lost_total",
    "Commits revalidated after a concurrent write to CONFIG",
  ),
  counter("ringwall_held_questions_malformed_total", "Malformed hold status requests"),
  gauge(
    "ringwall_guard_seconds",
    "Time window of flows that the guard checks commits against; 0 if it is off",
  ),
  counter("ringwall_versions_advanced_total", "New policy versions assigned"),
  counter("ringwall_versions_malformed_total", "Malformed VERSIONS records"),
  counter("ringwall_epochs_begun_total", "Epochs started (restarts of a partition's log)"),
  counter(
    "ringwall_claims_overruled_total",
    "Head versions raised above an agent's conflicting version claim",
  ),
  counter("ringwall_claims_malformed_total", "Malformed version claims from gateways"),
  counter("ringwall_keeper_batches_ignored_total", "Rendered batches ignored", {
    reason: ["malformed", "below", "not-full", "unknown-commit"],
  }),
  counter("ringwall_keeper_reopens_total", "Partitions reopened after a failed write", {
    reason: ["fence-lost", "effect-failed"],
  }),
  counter("ringwall_checkpoints_total", "Checkpoints written", { kind: ["config", "version"] }),
  counter("ringwall_checkpoints_failed_total", "Checkpoints that could not be written"),
  counter("ringwall_checkpoints_malformed_total", "Checkpoints that can't be read"),
  counter("ringwall_log_trims_total", "Logs trimmed below a checkpoint"),
  counter("ringwall_content_rounds_total", "Content garbage collection rounds"),
  counter("ringwall_content_deleted_total", "Unreferenced content objects deleted"),
  counter("ringwall_content_damaged_total", "Content objects that do not match their digest"),
  counter(
    "ringwall_content_wanted_total",
    "Requests to other services for missing content objects",
  ),
  counter("ringwall_api_failures_total", "Operations that ended with an error", {
    operation: [
      "config.blob",
      "config.get-blob",
      "config.commit",
      "config.tree",
      "config.commits",
      "config.accept",
      "config.trace",
      "audit.list",
      "policy.get",
      "policy.history",
    ],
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
