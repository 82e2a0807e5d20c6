export { configurations, workloadLists } from "./fleet-arbitrary.ts";
export { orderedConfigurations } from "./ordered-arbitrary.ts";
