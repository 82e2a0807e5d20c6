/**
 * A deleted workload has no mode, state, node, agent or address, so a filter on those cannot select
 * its flows. Lists of flows must say so.
 */
import type { ObservedFlow } from "@ringwall/analysis";
import { count } from "@ringwall/basics";
import type { FilterableWorkload } from "./filter-terms.ts";
import {
  type FlowEnds,
  peerMatcher,
  peerNeedsFleet,
  portMatcher,
  recorderMatcher,
  recorderNeedsFleet,
} from "./flow-filter.ts";

/** Finds the deleted workloads that filters leave out only because they cannot be applied. */
export interface LeftOutFinder {
  /** True if a workload's own records and gaps are left out. */
  isLeftOut(workload: string): boolean;
  /** Returns the ids at either end of one workload's flows. It reads the flows only if it must. */
  inFlows(workload: string, readFlows: () => Iterable<ObservedFlow>): string[];
}

/** `fleet` comes from `withRecordedWorkloads`. Throws OperatorError `usage`. */
export function leftOutFinder(
  { selector, peer, port }: Pick<FlowEnds, "selector" | "peer"> & { readonly port: string },
  fleet: readonly FilterableWorkload[],
): LeftOutFinder {
  const testsPeers = peerNeedsFleet(peer);
  if (!testsPeers && !recorderNeedsFleet(selector))
    return { isLeftOut: () => false, inFlows: () => [] };
  const isRecorder = recorderMatcher(selector, fleet);
  const mayBeRecorder = recorderMatcher(selector, fleet, { keepsUndecided: true });
  const isPeer = peerMatcher(peer, fleet);
  const mayBePeer = peerMatcher(peer, fleet, { keepsUndecided: true });
  const isPort = portMatcher(port);
  const isLeftOut = (workload: string) => mayBeRecorder(workload) && !isRecorder(workload);
  return {
    isLeftOut,
    inFlows(workload, readFlows) {
      if (!mayBeRecorder(workload) || (!testsPeers && isRecorder(workload))) return [];
      const flows = [...readFlows()].filter((flow) => mayBePeer(flow) && isPort(flow));
      const peers = flows
        .filter((flow) => !isPeer(flow))
        .map(({ source }) => source.party.workload);
      return [...new Set(flows.length > 0 && isLeftOut(workload) ? [workload, ...peers] : peers)];
    },
  };
}

/** Says how many deleted workloads a list of flows leaves out. */
export function leftOutText(workloads: number): string {
  const [verb, them] = workloads === 1 ? ["was", "it"] : ["were", "them"];
  return (
    `${count(workloads, "deleted workload")} ${verb} left out because the filter cannot be ` +
    `applied to ${them}; filter by labels or id to include ${them}`
  );
}
