// The client-only entry point. Leaves out the service runtime and its telemetry, which take longer
// to load than most CLI commands take to run.
export { type Api, api } from "./api.ts";
export { applyTopology, diffTopology, type TopologyChange } from "./apply-topology.ts";
export { hasPeers, isClustered } from "./cluster-info.ts";
export { type Bus, type BusLog, serverPorts } from "./connect.ts";
export { connectBus } from "./connect-with-expiry.ts";
export { copyStreams } from "./copy-streams.ts";
export { BusError, isDenied, isStreamNotFound } from "./errors.ts";
export { EXPIRY_KINDS, type Expiry, type ExpiryKind, isExpiring, readExpiries } from "./expiry.ts";
export { startFailover } from "./failover.ts";
export type { Outage } from "./failover-policy.ts";
export { joinHost } from "./join.ts";
export { fetchMonitorPage, field } from "./monitor-page.ts";
export { type AccountPush, pushAccounts } from "./push-accounts.ts";
export { BALLAST_PART_BYTES, fetchBallast } from "./reserve/ballast.ts";
export { readReserveState } from "./reserve/reserve-state.ts";
export { MAX_CLOCK_SKEW_MS } from "./servers/clocks.ts";
export { type Inspection, inspectServers } from "./servers/inspect.ts";
export { readPeers, removePeer } from "./servers/peers.ts";
export {
  awaitSlowServices,
  type ServiceSurvey,
  SLOW_SERVICE_WAIT_MS,
} from "./servers/survey-services.ts";
export {
  fetchStoreUsage,
  fetchStoreUsages,
  STORE_RESERVED_RATIO,
  STORE_WARN_RATIO,
  type StoreUsage,
} from "./store-usage.ts";
export { syncWarning } from "./sync-warning.ts";
export { connectAsSystem } from "./system-login.ts";
export { watch } from "./watch.ts";
