export * from "./connections.ts";
export { Conntrack } from "./conntrack.ts";
export {
  CONNTRACK_STATUS,
  type ConntrackEntry,
  hasLabel,
  isAnswered,
  isOpenTcp,
  isRedirected,
  TCP_STATE,
  type Tuple,
} from "./entry.ts";
export * from "./flows.ts";
export type { ConntrackFilter } from "./requests.ts";
