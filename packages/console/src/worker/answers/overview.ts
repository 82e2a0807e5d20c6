import {
  authorText,
  findNotEnforcing,
  keptEnforcedLines,
  NOT_ENFORCING_FIX,
  NOT_ENFORCING_REASONS,
  pendingCommitText,
  stateName,
  unmatchedSelectors,
  workloadViews,
} from "@ringwall/client";
import { clusterHoldReason, presenceName } from "@ringwall/policy";
import type { ConvergenceResponse } from "@ringwall/wire";
import {
  type Counts,
  ISSUE_KINDS,
  type Issue,
  type LatestRollout,
  type OverviewAnswer,
} from "../../shared/overview.ts";
import { shownMode } from "../../shared/workloads.ts";
import type { FleetMember, FleetView } from "../fleet-view.ts";
import type { LiveFleet } from "../live-fleet.ts";

type Agent = Pick<FleetMember, "id" | "state" | "detail">;

const ISSUES_SHOWN = 200;
const FROZEN_SHOWN = 5;

/** Agent states that need an operator's attention. */
const KIND_OF_STATE: Readonly<Record<string, Issue["kind"]>> = {
  DEGRADED: "degraded",
  HELD: "agent-held",
  UNKNOWN: "unknown",
};

/** Computes the overview: fleet health and issues that need attention. */
export function overviewAnswer(live: LiveFleet, fleetView: FleetView): OverviewAnswer {
  const members = fleetView.members;
  const agents = members ?? agentsFromStatuses(live);
  const registered = members?.filter(({ effective }) => effective !== undefined);
  const knowsWorkloads = fleetView.isServiceAvailable("registrar") || members !== undefined;
  const { head } = live;
  // A held control plane makes every agent HELD and may lack its configuration. Report only the
  // root cause.
  const isHeld = live.held !== "";
  const needs = [
    ...heldIssues(live),
    ...live.serverProblems.map((caption) => createIssue("server", "NATS", caption, "doctor")),
    ...(fleetView.areStatesKnown ? agentIssues(agents) : []).filter(
      ({ kind }) => !isHeld || kind !== "agent-held",
    ),
    ...notEnforcingIssues(fleetView),
    ...leaseIssues(live),
    ...(isHeld ? [] : documentIssues(live, fleetView)),
    ...endpointIssues(live),
  ].sort((a, b) => ISSUE_KINDS.indexOf(a.kind) - ISSUE_KINDS.indexOf(b.kind));
  return {
    total: knowsWorkloads ? registered?.length : undefined,
    isReading: live.isReading,
    states: fleetView.areStatesKnown ? countBy(agents, ({ state }) => state) : undefined,
    modes:
      live.configuration.value === undefined ? undefined : countBy(registered, ({ mode }) => mode),
    unfiltered: registered?.filter((member) => shownMode(member) !== member.mode).length ?? 0,
    arrival: head === undefined ? undefined : latestRollout(live, fleetView),
    isEmpty: live.configuration.value !== undefined && head === undefined,
    needs: needs.slice(0, ISSUES_SHOWN),
    moreNeeds: Math.max(0, needs.length - ISSUES_SHOWN),
    notKnown: unavailableData(live, fleetView),
  };
}

/** Lists agents from their statuses alone, for roles that cannot read the registry. */
function agentsFromStatuses({ states }: LiveFleet): readonly Agent[] {
  return Array.from(states.value?.values() ?? [], ({ workload, state, detail }) => ({
    id: workload,
    detail,
    state: stateName(state),
  }));
}

function countBy<Each>(
  members: readonly Each[] | undefined,
  name: (member: Each) => string,
): Counts | undefined {
  if (members === undefined) return undefined;
  const counts: Record<string, number> = {};
  for (const member of members) counts[name(member)] = (counts[name(member)] ?? 0) + 1;
  return counts;
}

function latestRollout(live: LiveFleet, fleetView: FleetView): LatestRollout | undefined {
  const { head } = live;
  if (head === undefined) return undefined;
  const { value, problem } = live.convergence;
  const sequence = head.inputs?.configSequence ?? 0n;
  const isKnown =
    value?.sequence === sequence &&
    (fleetView.isOld || (problem === undefined && fleetView.isServiceAvailable("agent-gateway")));
  return {
    sequence: Number(sequence),
    author: authorText(head),
    message: head.message,
    timeUnixMs: Number(head.timeUnixMs),
    progress: isKnown ? progressOf(value.answer) : undefined,
  };
}

/** A rollout is done without the offline hosts, which get the commit when they reconnect. */
function progressOf(answer: ConvergenceResponse): LatestRollout["progress"] {
  const { rendered, heldReason, agents, acked, offline } = answer;
  const done = rendered && heldReason === "" && acked + offline === agents;
  return { done, agents, acked, offline };
}

function heldIssues(live: LiveFleet): Issue[] {
  const caption = live.held;
  if (caption === "") return [];
  return [
    createIssue(
      "held",
      "control plane",
      caption,
      live.holdAdvice === "" ? live.acceptCommand : "doctor",
    ),
  ];
}

function agentIssues(members: readonly Agent[]): Issue[] {
  return members.flatMap(({ id, state, detail }): Issue[] => {
    const kind = KIND_OF_STATE[state];
    if (kind === undefined) return [];
    return [
      { kind, subject: id, isWorkload: true, caption: detail, command: `get workloads ${id}` },
    ];
  });
}

/** True if the agents of `ringwall dev` are in the fleet. */
export function exampleAnswer({ model }: FleetView): boolean {
  return findNotEnforcing([...model.statuses.values()]).some(({ cause }) => cause === "example");
}

function notEnforcingIssues({ model }: FleetView): Issue[] {
  return findNotEnforcing([...model.statuses.values()])
    .filter(({ cause }) => cause !== "example")
    .map(({ id, cause }) => ({
      kind: "not-enforcing",
      subject: id,
      isWorkload: true,
      caption: `${NOT_ENFORCING_REASONS[cause]}; ${NOT_ENFORCING_FIX}`,
      command: `get workloads ${id}`,
    }));
}

function leaseIssues(live: LiveFleet): Issue[] {
  return (live.leases.value?.frozen ?? []).map(({ stage, held, workloads }) => {
    const some = workloads.slice(0, FROZEN_SHOWN).join(", ");
    const more = held > FROZEN_SHOWN ? ` and ${held - FROZEN_SHOWN} more` : "";
    return {
      kind: "frozen",
      subject: "leases",
      isWorkload: false,
      caption: `${held} stopped reporting at once and are not marked ${presenceName(stage)} yet: ${some}${more}`,
      command: "leases show",
    };
  });
}

function endpointIssues(live: LiveFleet): Issue[] {
  return (live.refused.value ?? []).map(({ workload, row, reason }) => ({
    kind: "refused-row",
    subject: workload,
    isWorkload: true,
    caption: `its endpoint for ${row?.service ?? "a service"} is not used: ${reason}`,
    command: "get rows",
  }));
}

function documentIssues(live: LiveFleet, fleetView: FleetView): Issue[] {
  const { estate } = fleetView;
  const configuration = live.configuration.value;
  if (estate === undefined || configuration === undefined) return [];
  if (live.workloads.value?.isWhole !== true) return [];
  return fleetView.cached("documentNeeds", fleetView.rulesStamp, () => {
    const waits = pendingCommitText(configuration.tree.waiting);
    const kept = estate.workloads.filter(({ modeOrigin }) => modeOrigin.kind === "kept");
    const views = workloadViews({ ...estate, workloads: kept }, []);
    const held = clusterHoldReason(estate.configuration);
    return [
      ...(held === undefined ? [] : [createIssue("pods-held", "Kubernetes", held, "status")]),
      ...(waits === "" ? [] : [createIssue("waiting", "configuration", waits, "confirm")]),
      ...views.map((view) => ({
        ...createIssue(
          "kept",
          view.id,
          keptEnforcedLines([view])[0] ?? "",
          `get workloads ${view.id}`,
        ),
        isWorkload: true,
      })),
      ...unmatchedSelectors(estate.configuration, estate).map(({ unit, path, message }) =>
        createIssue("unmatched", unit, `${path}: ${message}`, "get configuration"),
      ),
    ];
  });
}

function createIssue(
  kind: Issue["kind"],
  subject: string,
  caption: string,
  command: string,
): Issue {
  return { kind, subject, isWorkload: false, caption, command };
}

/** Lists the data that could not be read, so that missing data is not mistaken for health. */
function unavailableData(live: LiveFleet, fleetView: FleetView): OverviewAnswer["notKnown"] {
  const facts = [
    ["workloads", live.workloads, "registrar"],
    ["agent states", live.states, "agent-gateway"],
    ["rules and modes", live.configuration, "version-keeper"],
    ["rollout progress", live.convergence, "agent-gateway"],
    ["frozen leases", live.leases, "registrar"],
    ["refused endpoints", live.refused, "registrar"],
  ] as const;
  return facts.flatMap(([what, { problem }, service]) => {
    if (fleetView.isOld) return [];
    if (!fleetView.isServiceAvailable(service))
      return [{ what, why: `the ${service} is not responding` }];
    return problem === undefined ? [] : [{ what, why: problem.message }];
  });
}
