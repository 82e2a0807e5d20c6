/** The kinds of issue with their severity, most urgent first. */
export const STATUS_ISSUE_KINDS = {
  held: "critical",
  server: "critical",
  service: "critical",
  alert: "critical",
  "alert-delivery": "critical",
  "pods-held": "critical",
  "routes-held": "critical",
  "missing-pods": "critical",
  "frozen-leases": "critical",
  "route-failing": "critical",
  offline: "critical",
  copied: "critical",
  "old-agent": "critical",
  unfiltered: "critical",
  degraded: "critical",
  "not-enforcing": "critical",
  "agent-held": "critical",
  unknown: "warning",
  "server-unchecked": "warning",
  waiting: "warning",
  route: "warning",
  "cluster-policy": "warning",
  "followed-route": "warning",
  annotation: "warning",
  kept: "warning",
  "no-agent": "warning",
} as const;

export type StatusIssueKind = keyof typeof STATUS_ISSUE_KINDS;

/** Something that needs an operator's attention. */
export interface StatusIssue {
  readonly kind: StatusIssueKind;
  /** The workload, service, sink or Kubernetes object concerned. Empty if `text` names it. */
  readonly subject: string;
  readonly text: string;
  /** Further lines, such as the cause or the remedy. */
  readonly details?: readonly string[];
}

export function createIssue(
  kind: StatusIssueKind,
  subject: string,
  text: string,
  details?: readonly string[],
): StatusIssue {
  return { kind, subject, text, ...(details && { details }) };
}
