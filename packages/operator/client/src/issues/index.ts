export { FAULTY_STATES, isOfflineAndBehind } from "./agent-issues.ts";
export { NO_ALERT_SENDER, sinkText } from "./alert-issues.ts";
export { type ClusterStatus, readClusterStatus } from "./cluster-status.ts";
export { findDownServices, NEEDED_SERVICES } from "./service-issues.ts";
export { STATUS_ISSUE_KINDS, type StatusIssue, type StatusIssueKind } from "./status-issue.ts";
export { type StatusFacts, statusIssues } from "./status-issues.ts";
export { findLeaseTracker, type UnconfirmedPeers, unconfirmedPeers } from "./unconfirmed-peers.ts";
