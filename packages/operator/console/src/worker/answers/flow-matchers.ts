import {
  type FlowMatcher,
  type FlowMatchers,
  type FlowSelection,
  flowMatchers,
  type LoadedFlows,
  MIN_FLOW_WINDOW_MS,
  parseDuration,
  peerMatcher,
  peerNeedsFleet,
  portMatcher,
  recorderNeedsFleet,
  recorderSelector,
  SHORT_FLOW_WINDOW,
  withRecordedWorkloads,
} from "@ringwall/client";
import type { FlowFilterProblems, FlowParams } from "../../shared/flows.ts";
import { fieldProblemOf } from "../cached-value.ts";
import type { FleetView } from "../fleet-view.ts";
import { filterableMembers, filterProblem, filterStamp } from "../typed-filter.ts";

/** The parsed filters. `selection` is undefined if one of them is invalid. */
interface FlowFilter {
  readonly selection: FlowSelection | undefined;
  /** Picks among the flows of one row, by address and port. `flowMatchers` picks the rows. */
  readonly isWanted: FlowMatcher;
  readonly problems: FlowFilterProblems;
}

/** The tests for the loaded flows. */
export interface StampedMatchers extends FlowMatchers {
  /** Changes whenever the tests may give other results. */
  readonly key: string;
}

/** Parses the screen's filters. With `fleetView`, it also checks that they can be applied now. */
export function readFlowFilter(params: FlowParams, fleetView?: FleetView): FlowFilter {
  const problems: FlowFilterProblems = {};
  const read = <Value>(name: "selector" | "peer" | "port", parse: (text: string) => Value) => {
    try {
      return parse(params[name]);
    } catch (error) {
      problems[name] = fieldProblemOf(error);
      return undefined;
    }
  };
  const selector = read("selector", recorderSelector) ?? "";
  const isPeer = read("peer", (text) => peerMatcher(peerNeedsFleet(text) ? "" : text, []));
  const isPort = read("port", portMatcher);
  for (const name of ["selector", "peer"] as const) {
    const problem = fleetView && filterProblem(fleetView, params[name]);
    if (problem) problems[name] = problem;
  }
  const windowMs = parseDuration(params.since);
  if (windowMs === undefined) problems.since = "write a time such as 90m, 24h or 7d";
  else if (windowMs < MIN_FLOW_WINDOW_MS) problems.since = SHORT_FLOW_WINDOW;
  const { workload, outbound, onlyNotAllowed } = params;
  const isValid = windowMs !== undefined && Object.keys(problems).length === 0;
  return {
    selection: isValid ? { windowMs, selector, workload, outbound, onlyNotAllowed } : undefined,
    isWanted: (flow) => isPeer?.(flow) === true && isPort?.(flow) === true,
    problems,
  };
}

/**
 * Applies valid filters to the fleet. Undefined while they need a fleet that is still loading.
 * Throws DataUnavailableError if it could not be read.
 */
export function stampedMatchers(
  fleetView: FleetView,
  { labels }: LoadedFlows,
  { selector, peer, port }: FlowParams,
): StampedMatchers | undefined {
  const needsFleet = recorderNeedsFleet(selector) || peerNeedsFleet(peer);
  if (needsFleet && fleetView.ruled === undefined) return undefined;
  const fleet = needsFleet ? withRecordedWorkloads(filterableMembers(fleetView), labels) : [];
  const stamps = needsFleet ? [selector, peer].map((text) => filterStamp(fleetView, text)) : [];
  const key = JSON.stringify([selector, peer, port, fleet.length, stamps]);
  return { key, ...flowMatchers({ selector, peer, port }, fleet) };
}
