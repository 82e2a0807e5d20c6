export { countCoveringChanges, type Probe } from "./covering-changes.ts";
