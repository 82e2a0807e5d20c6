import type { FlowQueries } from "../../shared/flows.ts";
import { flowGroupsAnswer } from "../answers/flow-groups.ts";
import {
  flowCsvAnswer,
  flowListAnswer,
  flowStamp,
  otherDenialsAnswer,
  otherDirectionParams,
} from "../answers/flow-list.ts";
import { flowRuleAnswer } from "../answers/flow-rule.ts";
import { flowsAnswer } from "../answers/flows.ts";
import { createStamps, type QueryHandlers, type Sources } from "./sources.ts";

/** The queries about recorded flows. */
export function flowHandlers(sources: Sources): QueryHandlers<keyof FlowQueries | "seen"> {
  const { operator, live, fleetView, flows } = sources;
  const { ofFlowPeriod, unlessLost } = createStamps(sources);
  // A commit can change the groups and the verdicts, and the map shows them beside the new rules.
  const ofGroups = (): string => `${live.isReading} ${live.configuration.stamp} ${ofFlowPeriod()}`;
  return {
    seen: {
      stamp: () => unlessLost(ofGroups()),
      answer: (ask) => flowsAnswer(operator, fleetView, ask),
    },
    flowList: {
      stamp: (ask) => unlessLost(`${fleetView.stamp} ${flowStamp(flows, ask)}`),
      answer: (ask) => flowListAnswer({ flows, live, fleetView }, ask),
    },
    otherDenials: {
      stamp: (ask) => {
        const stamps = otherDirectionParams(ask).map((params) => flowStamp(flows, params));
        return unlessLost(`${fleetView.stamp} ${stamps}`);
      },
      answer: (ask) => otherDenialsAnswer({ flows, live, fleetView }, ask),
    },
    flowCsv: {
      stamp: (ask) =>
        unlessLost(`${live.isReading} ${fleetView.areStatesKnown} ${flowStamp(flows, ask)}`),
      answer: (ask) => flowCsvAnswer({ flows, live, fleetView }, ask),
    },
    flowRule: {
      stamp: (ask) => unlessLost(`${fleetView.stamp} ${flowStamp(flows, ask)}`),
      answer: (ask) => flowRuleAnswer({ flows, live, fleetView }, ask),
    },
    flowGroups: {
      stamp: () => unlessLost(`${fleetView.areStatesKnown} ${ofGroups()}`),
      answer: (ask) => flowGroupsAnswer(operator, fleetView, ask),
    },
  };
}
