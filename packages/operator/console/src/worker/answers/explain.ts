import {
  alikePorts,
  type ConnectionVerdict,
  decidingRules,
  draftFor,
  type Explanation,
  exampleText,
  explainQuestion,
  type FleetSnapshot,
  failoverNotes,
  formatIdList,
  GROUPS_SHOWN,
  groupTitle,
  outcomeOf,
  percentText,
  rankText,
  routeView,
  summaryText,
  verdictEnds,
  verdictInputs,
} from "@ringwall/client";
import { type Configuration, clusterHoldReason, isClusterRuleset } from "@ringwall/policy";
import { routeTitle } from "@ringwall/routes";
import type {
  ConnectionAnswer,
  EndAnswer,
  ExplainAnswer,
  ExplainQueries,
  RouteAnswer,
} from "../../shared/explain.ts";
import type { FleetView } from "../fleet-view.ts";
import { filterStamp } from "../typed-filter.ts";

let statusChanges = 0;

/** Returns a cache key that changes only with what a question's verdicts and draft depend on. */
export function questionStamp(
  fleetView: FleetView,
  { from, to }: Pick<ExplainQueries["connection"]["ask"], "from" | "to">,
): string {
  const inputs = fleetView.cached("verdict-inputs", fleetView.stamp, () =>
    verdictInputs(fleetView.model),
  );
  const statuses = fleetView.cached("verdict-stamp", inputs, () => ++statusChanges);
  const ends = [from, to].map((end) => filterStamp(fleetView, end));
  return [...ends, statuses, fleetView.areStatesKnown, fleetView.isOld].join(" ");
}

/** Whether connections pass, and why. Throws OperatorError. */
export function connectionAnswer(
  fleetView: FleetView,
  ask: ExplainQueries["connection"]["ask"],
): ExplainAnswer | undefined {
  const fleet = fleetView.ruled;
  if (fleet === undefined) return undefined;
  const { configuration } = fleet;
  const { isSingle, verdict, notes, open, groups: all } = explanationOf(fleetView, fleet, ask);
  const groups = open ? [] : all;
  const hold = clusterHoldReason(configuration);
  return {
    isSingle,
    verdict,
    summary: summaryText(all),
    ...(open && { open }),
    groups: groups.slice(0, GROUPS_SHOWN).map((group) => ({
      verdict: group.verdict,
      title: groupTitle(group),
      caption: exampleText(group),
      example: group.example && answerOf(configuration, group.example, group.example.to),
      problem: group.problem ?? "",
    })),
    moreGroups: Math.max(0, groups.length - GROUPS_SHOWN),
    notes: [...notes, ...(hold ? [`verdicts for pods may be wrong, because ${hold}`] : [])].map(
      toSentence,
    ),
  };
}

/** The draft that would allow a question's denied connections. Throws OperatorError. */
export function draftAnswer(
  fleetView: FleetView,
  ask: ExplainQueries["draft"]["ask"],
): ExplainQueries["draft"]["answer"] | undefined {
  const fleet = fleetView.ruled;
  if (fleet === undefined) return undefined;
  return (
    draftFor(fleet.configuration, fleetView.model, explanationOf(fleetView, fleet, ask)) ?? null
  );
}

function explanationOf(
  fleetView: FleetView,
  fleet: FleetSnapshot,
  ask: ExplainQueries["connection"]["ask"],
): Explanation {
  const { model, areStatesKnown } = fleetView;
  const stamp = questionStamp(fleetView, ask);
  return fleetView.cached("explanation", JSON.stringify([stamp, ask]), () =>
    explainQuestion({ fleet, model, areStatesKnown }, ask),
  );
}

function answerOf(
  configuration: Configuration,
  verdict: ConnectionVerdict,
  to: string,
): ConnectionAnswer {
  const { by, reason, onlyTypes, deniedBy } = verdict;
  const deciding = decidingRules(configuration, verdict);
  const ends = verdictEnds(verdict, to).map((end): EndAnswer => {
    const side = end.direction === "inbound" ? "destination" : "source";
    return {
      ...end,
      fallback: end.fallback ? toSentence(end.fallback.text) : "",
      closedBy: configuration.rulesets
        .filter(({ name }) => end.closedBy.includes(name))
        .map((each) => ({
          name: each.name,
          policy: isClusterRuleset(each) ? (each.description ?? "") : "",
        })),
      deciding: deciding.find((each) => each.end === side),
    };
  });
  return {
    verdict: outcomeOf(verdict),
    ...(verdict.interfaces && { interfaces: verdict.interfaces }),
    deniedAt: by === "rule" ? "" : (deniedBy?.end ?? ""),
    reason,
    ends,
    notes: [...(onlyTypes === undefined ? [] : [onlyTypes]), ...verdict.notes],
  };
}

/** Explains how a service is routed for a workload. Throws OperatorError. */
export function routeAnswer(
  fleetView: FleetView,
  { workload, service }: ExplainQueries["route"]["ask"],
  byName = false,
): RouteAnswer | undefined {
  const estate = fleetView.ruled;
  if (estate === undefined) return undefined;
  const view = routeView(estate, fleetView.model, workload.trim(), service.trim(), byName);
  const { selected, isDeclared, shares, isUniform, ports, warnings, verdicts } = view;
  return {
    selected: selected === undefined ? "" : routeTitle(selected),
    isDeclared,
    isLeftToKubeProxy: view.isLeftToKubeProxy,
    shares: (isUniform ? shares : []).map(({ key, share, endpoints, level }) => ({
      tags: level === undefined ? key : `${key} (fallback ${level})`,
      percent: percentText(share),
      endpoints,
    })),
    ports: alikePorts(ports).map(({ title, endpoints }) => ({
      title,
      endpoints: formatIdList(
        endpoints.map(
          ({ workload: id, percent, denied }) => `${id} ${percent}${denied ? " (denied)" : ""}`,
        ),
      ),
    })),
    notes: failoverNotes(view).map(toSentence),
    warnings: warnings.map(({ message }) => toSentence(message)),
    candidates: verdicts.map((verdict) => ({
      name: routeTitle(verdict.route),
      isSelected: verdict.outcome === "selected",
      rank: rankText(verdict),
      reason: verdict.reason,
    })),
  };
}

/** Gives a message of the CLI a capital letter and a full stop. */
export function toSentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}

const NAMES_SHOWN = 30;

/** Returns the names that contain `text`, with prefix matches first. */
export function namesAnswer(
  fleetView: FleetView,
  { text, kind }: ExplainQueries["names"]["ask"],
): readonly string[] {
  const { estate } = fleetView;
  if (estate === undefined) return [];
  const names = new Set(
    estate.workloads.flatMap(({ workload: { id, rows } }) => [
      ...(kind === "service" ? [] : [id]),
      ...(kind === "workload" ? [] : rows.map((row) => row.service)),
    ]),
  );
  const wanted = text.trim().toLowerCase();
  return [...names]
    .filter((name) => name.includes(wanted))
    .sort((a, b) => Number(b.startsWith(wanted)) - Number(a.startsWith(wanted)) || (a < b ? -1 : 1))
    .slice(0, NAMES_SHOWN);
}
