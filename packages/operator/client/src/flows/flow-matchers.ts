import type { FilterableWorkload } from "../filter/filter-terms.ts";
import {
  type FlowMatcher,
  peerMatcher,
  portMatcher,
  recorderMatcher,
} from "../filter/flow-filter.ts";
import { type LeftOutFinder, leftOutFinder } from "../filter/left-out-workloads.ts";

/** A list's filters, as typed. */
export interface FlowFilterText {
  readonly selector: string;
  readonly peer: string;
  readonly port: string;
}

/** The tests that a list's filters stand for. */
export interface FlowMatchers {
  readonly isRecorder: (workload: string) => boolean;
  readonly isWanted: FlowMatcher;
  readonly leftOut: LeftOutFinder;
}

/** Applies filters to the workloads that are `known`. Throws OperatorError for an invalid one. */
export function flowMatchers(
  filters: FlowFilterText,
  known: readonly FilterableWorkload[],
): FlowMatchers {
  const [isPeer, isPort] = [peerMatcher(filters.peer, known), portMatcher(filters.port)];
  return {
    isRecorder: recorderMatcher(filters.selector, known),
    isWanted: (flow) => isPeer(flow) && isPort(flow),
    leftOut: leftOutFinder(filters, known),
  };
}
