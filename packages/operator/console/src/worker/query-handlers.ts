import { progressAnswer, sampleAnswer, summaryAnswer } from "./answers/dashboard.ts";
import { linkAnswer } from "./answers/link.ts";
import { cellAnswer, matrixAnswer, matrixCacheKey } from "./answers/matrix.ts";
import { exampleAnswer, overviewAnswer } from "./answers/overview.ts";
import { serviceAnswer, serviceFlowStamp } from "./answers/service.ts";
import { servicesAnswer } from "./answers/services.ts";
import { workloadAnswer } from "./answers/workload.ts";
import { workloadsAnswer } from "./answers/workloads.ts";
import { changeHandlers } from "./handlers/changes.ts";
import { explainHandlers } from "./handlers/explain.ts";
import { flowHandlers } from "./handlers/flows.ts";
import { createStamps, type QueryHandlers, type Sources } from "./handlers/sources.ts";
import { filterStamp } from "./typed-filter.ts";

/** Returns the handlers of all queries. */
export function createQueryHandlers(sources: Sources): QueryHandlers {
  const { operator, live, fleetView, link, flows } = sources;
  const { ofRules, ofHosts, ofFlowPeriod, unlessLost } = createStamps(sources);
  return {
    ...changeHandlers(sources),
    ...explainHandlers(sources),
    ...flowHandlers(sources),
    link: { stamp: () => link.stamp(live), answer: () => linkAnswer(link, live, fleetView) },
    now: {
      stamp: () => `${fleetView.stamp} ${live.stamp}`,
      answer: () => overviewAnswer(live, fleetView),
    },
    progress: { stamp: ofHosts, answer: ({ by }) => progressAnswer(fleetView, by) },
    summary: {
      stamp: () =>
        unlessLost(`${live.configuration.stamp} ${live.workloads.value?.isWhole} ${live.held}`),
      answer: ({ by }) => summaryAnswer(operator, fleetView, by),
    },
    example: { stamp: () => fleetView.stamp, answer: () => exampleAnswer(fleetView) },
    sample: {
      stamp: () => unlessLost(`${live.isReading} ${ofFlowPeriod()}`),
      answer: () => sampleAnswer(operator),
    },
    workloads: {
      stamp: () => fleetView.stamp,
      answer: (ask) => workloadsAnswer(live, fleetView, ask),
    },
    workload: {
      stamp: ({ id }) => {
        const status = live.states.value?.get(id);
        const { headVersion, ackedVersion, state, detail, seenUnixMs } = status ?? {};
        return unlessLost(
          `${ofHosts()} ${live.isReading} ${live.downServices} ${headVersion} ${ackedVersion} ${state} ${detail} ${seenUnixMs}`,
        );
      },
      answer: ({ id }) => workloadAnswer(operator, live, fleetView, id),
    },
    matrix: {
      stamp: (ask) => `${matrixCacheKey(fleetView, ask)} ${fleetView.reportsStamp}`,
      answer: (ask) => matrixAnswer(fleetView, ask),
    },
    cell: {
      stamp: (ask) => `${matrixCacheKey(fleetView, ask)} ${fleetView.reportsStamp}`,
      answer: (ask) => cellAnswer(fleetView, ask),
    },
    services: {
      stamp: ({ filter }) => `${ofRules()} ${filterStamp(fleetView, filter)}`,
      answer: ({ filter }) => servicesAnswer(fleetView, filter),
    },
    service: {
      stamp: ({ service }) =>
        unlessLost(`${ofHosts()} ${serviceFlowStamp(fleetView, flows, service)}`),
      answer: ({ service }) => serviceAnswer(fleetView, flows, service),
    },
  };
}
