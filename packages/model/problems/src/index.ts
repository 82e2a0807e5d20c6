export { ALERTS, alertName, alertSubjects, type EventName } from "./alerts.ts";
export {
  findProblems,
  isCritical,
  PROBLEMS,
  type Problem,
  type ProblemName,
  withoutEffectsOfHold,
} from "./catalogue.ts";
export type { ClusterStatus, Facts, NearExpiry } from "./facts.ts";
export type { ProblemType } from "./problem-type.ts";
export { quarantineText } from "./table/rules.ts";
export {
  adviceForHold,
  findDownServices,
  NEEDED_SERVICES,
  NO_ALERT_SENDER,
  sinkText,
  waitingText,
} from "./table/services.ts";
export {
  FAULTY_STATES,
  isOfflineAndBehind,
  NOT_ENFORCING_FIX,
  NOT_ENFORCING_REASONS,
} from "./table/workloads.ts";
