export type { FilterableWorkload } from "./filter-terms.ts";
export { filterableFleet, nodeOfRecord, toFilterable } from "./filterable-fleet.ts";
export {
  addRecordedLabels,
  type FlowEnds,
  type FlowMatcher,
  flowGroupFilter,
  idsFitInRequest,
  otherDirectionEnds,
  peerMatcher,
  peerNeedsFleet,
  portMatcher,
  type RecordedLabels,
  recorderMatcher,
  recorderNeedsFleet,
  recorderSelector,
  withRecordedWorkloads,
} from "./flow-filter.ts";
export { type LeftOutFinder, leftOutFinder, leftOutText } from "./left-out-workloads.ts";
export { partWordNotes } from "./part-word-notes.ts";
export {
  filterWorkloads,
  matchesFilter,
  needsStatus,
  parseFilter,
  type WorkloadFilter,
} from "./workload-filter.ts";
