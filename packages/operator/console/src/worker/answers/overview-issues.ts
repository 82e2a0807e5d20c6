import {
  findKept,
  hasAlertSinks,
  latestRenderSummary,
  latestServerReport,
  renderFacts,
  serviceFacts,
  unmatchedSelectors,
  workloadFacts,
} from "@ringwall/client";
import { type Facts, findProblems, type Problem, withoutEffectsOfHold } from "@ringwall/problems";
import type { Issue } from "../../shared/overview.ts";
import type { FleetView } from "../fleet-view.ts";
import type { LiveFleet } from "../live-fleet.ts";

/** The workloads to look at for an alert. The sender does not report an alert's subjects. */
const ALERT_FILTERS: ReadonlyMap<string, string> = new Map([
  ["host-offline", "state=OFFLINE"],
  ["host-degraded", "state=DEGRADED"],
  ["duplicate-identity", "state=DEGRADED"],
]);

const TONES = { critical: "bad", warning: "warn", notice: "quiet" } as const;

/** Lists the problems, the most severe first. */
export function overviewIssues(live: LiveFleet, fleetView: FleetView): Issue[] {
  const found = withoutEffectsOfHold(findProblems(factsOf(live, fleetView)));
  const problems = Object.keys(TONES).flatMap((severity) =>
    found.filter(({ type }) => type.severity === severity),
  );
  return problems.map((problem, at) => present(live, problem, problems[at - 1]));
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

function factsOf(live: LiveFleet, fleetView: FleetView): Facts {
  const services = live.serviceTracker.recent?.filter(({ service }) =>
    fleetView.isServiceAvailable(service),
  );
  const tree = live.configuration.value?.tree;
  const records = live.workloads.value;
  const statuses = fleetView.areStatesKnown ? [...(live.states.value?.values() ?? [])] : [];
  // A held control plane may lack its configuration.
  const fleet = fleetView.isRuled && live.held === "" ? fleetView.estate : undefined;
  return {
    ...(services && serviceFacts(services)),
    ...workloadFacts(statuses, [...fleetView.quarantined]),
    // Until the registry has loaded, every offline workload would seem to be enforced.
    ...(isLoadingRegistry(live) && { behind: [] }),
    ...renderFacts(latestRenderSummary(services ?? [])),
    servers: latestServerReport(services ?? []),
    heldReason: live.held,
    waiting: tree?.waiting,
    hasAlertSinks: hasAlertSinks(tree?.files ?? []),
    records: records?.isWhole ? records.byId : undefined,
    kept: findKept(fleet?.workloads ?? []),
    unmatched:
      fleet &&
      fleetView.cached("unmatched", fleetView.rulesStamp, () =>
        unmatchedSelectors(fleet.configuration, fleet),
      ),
    kubernetes: live.cluster.value?.status,
    freezes: live.leases.value?.frozen,
    refusedRows: live.refused.value,
  };
}

/** States a remedy only for the first of the problems that share it. */
function present(live: LiveFleet, problem: Problem, previous: Problem | undefined): Issue {
  const { name, type, subject, text, details = [], remedy } = problem;
  const mayAccept = name === "held" && live.holdAdvice === "";
  const command = problem.command ?? type.command ?? `get workloads ${subject}`.trim();
  return {
    kind: name,
    title: type.title,
    tone: TONES[type.severity],
    subject: subject || type.topic,
    link: linkOf(problem),
    caption: text,
    details: remedy === previous?.remedy ? details : [...details, `→ ${remedy}`],
    command: mayAccept ? live.acceptCommand : command,
  };
}

function linkOf({ name, type, subject: id }: Problem): Issue["link"] {
  const filter = name === "alert" ? ALERT_FILTERS.get(id) : undefined;
  if (filter !== undefined) return { view: "workloads", filter };
  if (id === "" || type.about === undefined) return undefined;
  return { view: type.about === "service" ? "services" : "workloads", id };
}
