/** The events that an AlertSink can subscribe to. */
export const ALERT_EVENTS = [
  "held",
  "host-degraded",
  "host-offline",
  "drift-repaired",
  "duplicate-identity",
  "mass-expiry",
  "commit-rolled-back",
  "store-nearly-full",
  "certificate-expiring",
  "route-empty",
  "route-panicking",
  "route-fallback",
  "route-share-refused",
  "server-unhealthy",
  "quorum-lost",
  "backup-overdue",
  "token-expiring",
  "rule-expired",
] as const;

export type AlertEvent = (typeof ALERT_EVENTS)[number];

/** The request bodies that an AlertSink can ask for. `ringwall` is the default. */
export const ALERT_FORMATS = [
  "ringwall",
  "alertmanager",
  "pagerduty",
  "google-chat",
  "teams",
  "slack",
] as const;

export type AlertFormat = (typeof ALERT_FORMATS)[number];

/** Returns NAME for a sink URL of the form `secret:NAME`. NAME is safe to use as a file name. */
export function alertSecretName(url: string): string | undefined {
  return /^secret:([a-z0-9][a-z0-9_-]{0,62})$/.exec(url)?.[1];
}
