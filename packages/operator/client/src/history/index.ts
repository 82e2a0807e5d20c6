export { readAudit } from "./audit.ts";
export { effectOfCommit, fleetOfCommit, pastEffect } from "./commit-effect.ts";
export { type CommitTrace, type TracedWorkload, traceCommit } from "./commit-trace.ts";
export {
  type CommitList,
  commitsNewestFirst,
  type FoundCommit,
  findCommit,
  idOf,
  listCommits,
} from "./commits.ts";
export {
  changeParts,
  changeText,
  deadlineParts,
  type EffectSection,
  effectSections,
  moveText,
  openText,
  outboundParts,
  outboundText,
  warningText,
} from "./effect-text.ts";
export {
  auditAuthorText,
  type HostEvent,
  type HostEvents,
  mayConcern,
  readHostEvents,
} from "./host-events.ts";
export { type PastNotice, pastNotice, pastNoticeLines } from "./past-agents.ts";
export { type PastFleet, PastOperator } from "./past-operator.ts";
export { readRuleNamesAt, readVersionRuleNames } from "./past-rule-names.ts";
export { isInRange, parseTime, TIME_HINT, type TimeRange, timeRange } from "./time-range.ts";
export {
  computeHops,
  type Hop,
  INEXACT_TRACE_TEXT,
  rolloutText,
} from "./trace-summary.ts";
export { listVersions, type VersionList } from "./versions.ts";
