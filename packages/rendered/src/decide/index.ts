// Rule evaluation. Nothing here imports a Node.js module, so the console can load it.
export {
  type AdmittedProject,
  type AdmittedProjects,
  projectMarkerIds,
  readAdmittedProjects,
} from "../admitted-projects.ts";
export { markerIds, type NewPodDecision, readNewPodDecision } from "../new-pod-decision.ts";
export { actionName, directionName, matchOf, tierName } from "../ordered-rule.ts";
export { type QuarantineRole, quarantineRole, withQuarantineRole } from "../quarantine-role.ts";
export {
  authoredIdOf,
  GRANT_PREFIX,
  isGrantRule,
  type Provenance,
  provenance,
  ruleId,
} from "../rule-id.ts";
export {
  CLUSTER_ROUTES_LEVEL,
  DEADLINES_LEVEL,
  RECEIVER_TIER_LEVEL,
  RESET_ROUTES_LEVEL,
  SCHEMA_LEVEL,
  schemaLevelOfRules,
} from "../schema-level.ts";
export { type BodyRule, bodyRule, bodyRules, rulesInOrder } from "./body-rules.ts";
export {
  type DeadlineClock,
  deadlineText,
  hasEnded,
  remainingMs,
  type TimeBounds,
} from "./deadlines.ts";
export {
  appliesTo,
  compareRules,
  coversPort,
  type Decision,
  type DecisionRule,
  decide,
  decideOne,
  hasDomain,
  type PeerDecision,
  type Traffic,
} from "./decide.ts";
export {
  type ExemptTraffic,
  FALLBACK_RULE_ID,
  fallbackRules,
  formatExemptTraffic,
  openFallback,
  parseExemptTraffic,
} from "./exemptions.ts";
export { isOldBaselineRule } from "./old-node-baseline.ts";
export { distinctPortRanges, distinctProtocols } from "./traffic-classes.ts";
