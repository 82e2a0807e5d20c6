// The client-only entry point. Leaves out the service runtime and its telemetry, which take longer
// to load than most CLI commands take to run.
export { type Api, api } from "./api/api.ts";
export { watch } from "./api/watch.ts";
export { hasPeers, isClustered } from "./connection/cluster-info.ts";
export { type Bus, type BusLog, serverPorts } from "./connection/connect.ts";
export { connectBus } from "./connection/connect-with-expiry.ts";
export {
  EXPIRY_KINDS,
  type Expiry,
  type ExpiryKind,
  findNearExpiries,
  readExpiries,
} from "./connection/expiry.ts";
export { startFailover } from "./connection/failover.ts";
export type { Outage } from "./connection/failover-policy.ts";
export { type JoinOptions, joinHost } from "./connection/join.ts";
export { connectAsSystem } from "./connection/system-login.ts";
export { BusError, isDenied, isStreamNotFound } from "./errors.ts";
export { BALLAST_PART_BYTES, fetchBallast } from "./reserve/ballast.ts";
export { readReserveState } from "./reserve/reserve-state.ts";
export { MAX_CLOCK_SKEW_MS } from "./servers/clocks.ts";
export { type Inspection, inspectServers } from "./servers/inspect.ts";
export { listInstances } from "./servers/list-instances.ts";
export { fetchMonitorPage, field } from "./servers/monitor-page.ts";
export { readPeers, removePeer } from "./servers/peers.ts";
export { type AccountPush, pushAccounts } from "./servers/push-accounts.ts";
export {
  awaitSlowServices,
  type ServiceSurvey,
  SLOW_SERVICE_WAIT_MS,
} from "./servers/survey-services.ts";
export { applyTopology, diffTopology, type TopologyChange } from "./store/apply-topology.ts";
export { copyStreams } from "./store/copy-streams.ts";
export { requireOtherCopies } from "./store/replicas.ts";
export {
  fetchStoreUsage,
  fetchStoreUsages,
  STORE_RESERVED_RATIO,
  STORE_WARN_RATIO,
  type StoreUsage,
} from "./store/store-usage.ts";
export { syncWarning } from "./store/sync-warning.ts";
