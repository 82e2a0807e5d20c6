export { findLabelled } from "../netlink/labelled-connections.ts";
export * from "./connections.ts";
export {
  type Connection,
  type Flow,
  forgetAddress,
  forgetFlow,
  listFlows,
  readFlows,
  readPortFlows,
} from "./conntrack.ts";
export { type PortlessFlow, readPortlessFlows } from "./portless-flows.ts";
export * from "./tcp-entries.ts";
