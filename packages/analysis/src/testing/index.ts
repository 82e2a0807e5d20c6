export { announcements, type Probe } from "./announced.ts";
