import { authorText, findNotEnforcing, hasReachedOnlineHosts, stateName } from "@ringwall/client";
import type { ConvergenceResponse } from "@ringwall/wire";
import type { Counts, LatestRollout, OverviewAnswer } from "../../shared/overview.ts";
import { shownMode } from "../../shared/workloads.ts";
import type { FleetMember, FleetView } from "../fleet-view.ts";
import type { LiveFleet } from "../live-fleet.ts";
import { areIssuesLoading, overviewIssues } from "./overview-issues.ts";

type Agent = Pick<FleetMember, "state">;

const ISSUES_SHOWN = 200;

/** Computes the overview: fleet health and issues that need attention. */
export function overviewAnswer(live: LiveFleet, fleetView: FleetView): OverviewAnswer {
  const members = fleetView.members;
  const agents = members ?? agentsFromStatuses(live);
  const registered = members?.filter(({ effective }) => effective !== undefined);
  const knowsWorkloads = fleetView.isServiceAvailable("registrar") || members !== undefined;
  const { head } = live;
  const needs = overviewIssues(live, fleetView);
  return {
    total: knowsWorkloads ? registered?.length : undefined,
    isReading: live.isReading,
    areIssuesLoading: areIssuesLoading(live),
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
  return Array.from(states.value?.values() ?? [], ({ state }) => ({ state: stateName(state) }));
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

function progressOf(answer: ConvergenceResponse): LatestRollout["progress"] {
  const { agents, acked, offline } = answer;
  return { done: hasReachedOnlineHosts(answer), agents, acked, offline };
}

/** True if the agents of `ringwall dev` are in the fleet. */
export function exampleAnswer({ model }: FleetView): boolean {
  return findNotEnforcing([...model.statuses.values()]).some(({ cause }) => cause === "example");
}

/** Lists the data that could not be read, so that missing data is not mistaken for health. */
function unavailableData(live: LiveFleet, fleetView: FleetView): OverviewAnswer["notKnown"] {
  const facts = [
    ["workloads", live.workloads, "registrar"],
    ["agent states", live.states, "agent-gateway"],
    ["rules and modes", live.configuration, "version-keeper"],
    ["rollout progress", live.convergence, "agent-gateway"],
    ["alerts", live.services, "version-keeper"],
    ["problems of routes", live.services, "renderer"],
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
