export { configurations, workloadLists } from "./fleet-arbitrary.ts";
