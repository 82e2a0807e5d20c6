import {
  findKept,
  findNotEnforcing,
  hasAlertSinks,
  latestRenderSummary,
  latestServerReport,
  STATUS_ISSUE_KINDS,
  type StatusFacts,
  type StatusIssue,
  type StatusIssueKind,
  statusIssues,
  unmatchedSelectors,
} from "@ringwall/client";
import type { Issue } from "../../shared/overview.ts";
import type { FleetView } from "../fleet-view.ts";
import type { LiveFleet } from "../live-fleet.ts";

/** A kind's heading, and the command with the details. Without a command, its subjects are workloads. */
type Presentation = readonly [title: string, command?: string, defaultSubject?: string];

const PRESENTATIONS: Readonly<Record<StatusIssueKind, Presentation>> = {
  held: ["Control plane held", "doctor", "control plane"],
  server: ["Server unhealthy", "doctor", "NATS"],
  "server-unchecked": ["Server not checked", "doctor", "NATS"],
  service: ["Service unhealthy", "doctor"],
  alert: ["Alert", "status"],
  "alert-delivery": ["Alerts not sent", "status", "alerts"],
  "pods-held": ["Pods not updated", "status", "Kubernetes"],
  "cluster-policy": ["Network policy", "status", "Kubernetes"],
  "routes-held": ["Gateway routes", "status", "Kubernetes"],
  "followed-route": ["Gateway route", "status", "Kubernetes"],
  "missing-pods": ["Missing pods", "status", "Kubernetes"],
  "frozen-leases": ["Leases frozen", "leases show", "leases"],
  "route-failing": ["Route failing", "get endpoints"],
  route: ["Route", "get endpoints"],
  waiting: ["Awaiting confirmation", "confirm", "configuration"],
  offline: ["Offline and behind"],
  "no-agent": ["No agent"],
  copied: ["DEGRADED"],
  "old-agent": ["DEGRADED"],
  unfiltered: ["DEGRADED"],
  degraded: ["DEGRADED"],
  "not-enforcing": ["Not enforcing"],
  "agent-held": ["HELD"],
  unknown: ["UNKNOWN"],
  annotation: ["Annotation"],
  kept: ["Mode mismatch"],
};

/** The workloads to look at for an alert. The sender does not report an alert's subjects. */
const ALERT_FILTERS: ReadonlyMap<string, string> = new Map([
  ["host-offline", "state=OFFLINE"],
  ["host-degraded", "state=DEGRADED"],
  ["duplicate-identity", "state=DEGRADED"],
]);

/** Lists the issues of `ringwall status`, and then those of `get rows` and `get configuration`. */
export function overviewIssues(live: LiveFleet, fleetView: FleetView): Issue[] {
  return [
    ...statusIssues(statusFacts(live, fleetView))
      // Until the registry has loaded, every offline host would seem to be enforced.
      .filter(({ kind }) => kind !== "offline" || !isLoadingRegistry(live))
      .map((issue) => present(live, issue)),
    ...endpointIssues(live),
    // A held control plane may lack its configuration.
    ...(live.held === "" ? selectorIssues(fleetView) : []),
  ];
}

/** True until every source of issues has answered or failed. */
export function areIssuesLoading(live: LiveFleet): boolean {
  const { serviceTracker, services, configuration, cluster, leases, refused } = live;
  return (
    live.isReading ||
    (serviceTracker.recent === undefined && services.problem === undefined) ||
    (configuration.value !== undefined && cluster.value === undefined) ||
    [leases, refused].some(({ value, problem }) => value === undefined && problem === undefined)
  );
}

function isLoadingRegistry({ workloads }: LiveFleet): boolean {
  return workloads.value?.isWhole !== true && workloads.problem === undefined;
}

function statusFacts(live: LiveFleet, fleetView: FleetView): StatusFacts {
  const services = live.serviceTracker.recent?.filter(({ service }) =>
    fleetView.isServiceAvailable(service),
  );
  const tree = live.configuration.value?.tree;
  const records = live.workloads.value;
  const statuses = fleetView.areStatesKnown ? [...(live.states.value?.values() ?? [])] : [];
  const rendered = latestRenderSummary(services ?? []);
  const workloads = fleetView.isRuled && live.held === "" ? fleetView.estate?.workloads : undefined;
  return {
    services,
    servers: latestServerReport(services ?? []),
    heldReason: live.held,
    waiting: tree?.waiting,
    hasAlertSinks: hasAlertSinks(tree?.files ?? []),
    statuses,
    records: records?.isWhole ? records.byId : undefined,
    notEnforcing: findNotEnforcing(statuses),
    fleet: { kept: findKept(workloads ?? []), ...(rendered && { rendered }) },
    kubernetes: live.cluster.value?.status,
    leases: live.leases.value,
  };
}

function present(live: LiveFleet, { kind, subject, text, details = [] }: StatusIssue): Issue {
  const [title, command, defaultSubject = ""] = PRESENTATIONS[kind];
  const mayAccept = kind === "held" && live.holdAdvice === "";
  return {
    kind,
    title,
    tone: STATUS_ISSUE_KINDS[kind] === "critical" ? "bad" : "warn",
    subject: subject || defaultSubject,
    link: subject === "" ? undefined : linkOf(kind, subject),
    caption: text,
    details,
    command: mayAccept ? live.acceptCommand : (command ?? `get workloads ${subject}`.trim()),
  };
}

function linkOf(kind: StatusIssueKind, id: string): Issue["link"] {
  // The subject of a route's issue is a service, which has a slash, or a node.
  if (kind === "route" || kind === "route-failing")
    return { view: id.includes("/") ? "services" : "workloads", id };
  const filter = kind === "alert" ? ALERT_FILTERS.get(id) : undefined;
  if (filter !== undefined) return { view: "workloads", filter };
  return PRESENTATIONS[kind][1] === undefined ? { view: "workloads", id } : undefined;
}

function endpointIssues(live: LiveFleet): Issue[] {
  return (live.refused.value ?? []).map(({ workload, row, reason }) => ({
    kind: "refused-row",
    title: "Endpoint not used",
    tone: "warn",
    subject: workload,
    link: { view: "workloads", id: workload },
    caption: `its endpoint for ${row?.service ?? "a service"} is not used: ${reason}`,
    details: [],
    command: "get rows",
  }));
}

function selectorIssues(fleetView: FleetView): Issue[] {
  const { estate } = fleetView;
  if (estate === undefined || !fleetView.isRuled) return [];
  return fleetView.cached("selectorIssues", fleetView.rulesStamp, () =>
    unmatchedSelectors(estate.configuration, estate).map(({ unit, path, message }) => ({
      kind: "unmatched",
      title: "Unmatched selector",
      tone: "quiet",
      subject: unit,
      link: undefined,
      caption: `${path}: ${message}`,
      details: [],
      command: "get configuration",
    })),
  );
}
