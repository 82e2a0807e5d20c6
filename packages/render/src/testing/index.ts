export { announcements, type Probe } from "./announced.ts";
export { configurations, workloadLists } from "./estate-arbitrary.ts";
export { flush, renderPolicies, workOff } from "./render-policies.ts";
