export { findContainerProcesses } from "./processes.ts";
export { readSettings } from "./settings.ts";
