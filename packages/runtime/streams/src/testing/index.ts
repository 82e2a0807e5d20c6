export { configWith, takeAcceptance, takeConfigRecord } from "./config-records.ts";
