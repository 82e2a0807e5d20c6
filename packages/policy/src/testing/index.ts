export { configurations, workloadLists } from "./estate-arbitrary.ts";
