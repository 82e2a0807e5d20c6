import type {
  GetLeasesResponse,
  ServerReport,
  ServiceStatusResponse,
  WaitingCommit,
  WorkloadRecord,
  WorkloadStatus,
} from "@ringwall/wire";
import { keptEnforcedLines } from "../inventory-view.ts";
import type { NotEnforcing } from "../not-enforcing.ts";
import { pendingCommitText } from "../pending-commit.ts";
import type { FleetSummary } from "../summaries.ts";
import { agentIssues, notEnforcingIssues, offlineIssues } from "./agent-issues.ts";
import { alertIssues } from "./alert-issues.ts";
import { type ClusterStatus, clusterIssues } from "./cluster-status.ts";
import { followedRouteIssues, routeIssues } from "./route-issues.ts";
import { serverIssues, serviceIssues } from "./service-issues.ts";
import { createIssue, STATUS_ISSUE_KINDS, type StatusIssue } from "./status-issue.ts";
import { unconfirmedPeerIssues, unconfirmedPeers } from "./unconfirmed-peers.ts";

/** What issues are derived from. The caller must report the parts that it could not read. */
export interface StatusFacts {
  /** The instances that answer. Undefined if they have not been asked. */
  readonly services: readonly ServiceStatusResponse[] | undefined;
  readonly servers: ServerReport | undefined;
  /** Why the control plane is held; empty if it is not. */
  readonly heldReason: string;
  readonly waiting: WaitingCommit | undefined;
  readonly hasAlertSinks: boolean;
  /** At least those in `FAULTY_STATES`, and those that are offline and behind. */
  readonly statuses: readonly WorkloadStatus[];
  /** At least the records of the workloads that are offline and behind. */
  readonly records: ReadonlyMap<string, WorkloadRecord> | undefined;
  readonly notEnforcing: readonly NotEnforcing[];
  readonly fleet: Pick<FleetSummary, "kept" | "rendered"> | undefined;
  readonly kubernetes: ClusterStatus | undefined;
  readonly leases: GetLeasesResponse | undefined;
}

const KINDS = Object.keys(STATUS_ISSUE_KINDS);

/** Lists the issues that `ringwall status` and the console's Overview show, most urgent first. */
export function statusIssues(facts: StatusFacts): StatusIssue[] {
  const { services, heldReason, statuses, fleet } = facts;
  const waits = pendingCommitText(facts.waiting);
  const isHeld = heldReason !== "";
  // A hold makes every agent HELD and services unready. Only its cause is reported.
  const unheld = isHeld ? services?.map((service) => ({ ...service, ready: true })) : services;
  return [
    ...(isHeld ? [createIssue("held", "", heldReason)] : []),
    ...serverIssues(facts.servers),
    ...(unheld ? serviceIssues(unheld) : []),
    ...(services ? alertIssues(services, facts.hasAlertSinks) : []),
    ...(waits === "" ? [] : [createIssue("waiting", "", waits)]),
    ...agentIssues(statuses).filter(({ kind }) => !isHeld || kind !== "agent-held"),
    ...offlineIssues(statuses, facts.records),
    ...notEnforcingIssues(facts.notEnforcing),
    ...clusterIssues(facts.kubernetes),
    ...followedRouteIssues(services ?? []),
    ...unconfirmedPeerIssues(unconfirmedPeers(services ?? [], facts.leases)),
    ...routeIssues(fleet?.rendered),
    ...(fleet?.kept ?? []).map((view) =>
      createIssue("kept", view.id, keptEnforcedLines([view]).join()),
    ),
  ].sort((a, b) => KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind));
}
