export { removeDnsTable } from "@ringwall/domain-names";
export {
  type BoundGuest,
  type BoundGuests,
  countConnections,
  createFlowSource,
  createGuestFlowSource,
  evaluateFlows,
  FleetNetworkFile,
  FlowJournal,
  GuestFlowRecorder,
  GuestFlowTable,
  KernelFlowTable,
  parsePrefixes,
  removeFlowTables,
} from "@ringwall/flow-recorder";
export {
  type AgentTraffic,
  agentExemptions,
  type Casualty,
  type Connection,
  canReadNetlink,
  formatAlwaysAccept,
  KernelSupport,
  listFlows,
  parseAlwaysAccept,
  parseAlwaysSend,
  readConnections,
  watchNetwork,
} from "@ringwall/nftables";
export { readAdmittedProjects } from "@ringwall/rendered";
export { type ApplyOutcome, type ApplyRequest, applyPolicy } from "./apply.ts";
export type * from "./backend/backend.ts";
export { BACKENDS, type BackendDeps, createBackend } from "./backend/create-backend.ts";
export { FileBackend, type FileBackendOptions, SCRIPT_FILE } from "./backend/file-backend.ts";
export { NAMES_FILE } from "./backend/names-publisher.ts";
export { type NftChecker, nftChecker } from "./backend/nft-check.ts";
export { NftablesBackend } from "./backend/nftables-backend.ts";
export type { NftablesBackendOptions } from "./backend/nftables-backend-options.ts";
export { type BootState, boot } from "./boot.ts";
export { BootGate, type BootGateOptions, turnOffBootGate } from "./boot-gate/boot-gate.ts";
export {
  CONTAINER_LIST_MAX_AGE_MS,
  CONTAINER_LIST_TOO_OLD,
  containerListPath,
  readContainerList,
} from "./containers/container-list.ts";
export { ContainerMemoryFile } from "./containers/container-memory.ts";
export { noteContainers } from "./containers/container-notes.ts";
export { Containers, type ContainersDeps } from "./containers/containers.ts";
export { describeDoubt } from "./containers/doubted-containers.ts";
export { describeWaiting } from "./containers/waiting-containers.ts";
export {
  createAnnotationsReader,
  isLineFormat,
  parseAnnotations,
} from "./endpoint/annotations-file.ts";
export {
  describeServices,
  type GivenAnnotations,
  readAnnotationValues,
} from "./endpoint/description.ts";
export {
  answerDrain,
  type DrainRequest,
  type DrainState,
  isDrainRequestFile,
  readDrainAnswer,
  readDrainState,
  readPendingDrains,
  requestDrain,
} from "./endpoint/drain-files.ts";
export { readServedServices, ServedServicesFile } from "./endpoint/served-services.ts";
export { ServiceChecks } from "./endpoint/service-checks.ts";
export { type FleetWorkload, parseFleetFile } from "./fleet-file.ts";
export { type ContainerPlan, type LocalGuest, NRI_SOCKET } from "./guests/bindings.ts";
export { TableEnforcer } from "./guests/enforcer.ts";
export type { TableEnforcerOptions } from "./guests/enforcer-options.ts";
export { parseListeners } from "./guests/gaps/docker-survey.ts";
export type { Locality } from "./guests/gaps/local-addresses.ts";
export type { GuestProgress } from "./guests/guest-binder.ts";
export type { GuestState } from "./guests/guest-record.ts";
export { parseGuestsFile } from "./guests/guests-file.ts";
export { parseAnySource } from "./guests/sources/any-source.ts";
export { isEnforcing } from "./guests/table/compile-table.ts";
export { closedSubnets } from "./guests/table/engine-bridges.ts";
export { findExemptCalls } from "./guests/table/exempt-calls.ts";
export { MemoryGuestBackend } from "./guests/table/memory-guest-backend.ts";
export { NftablesGuestBackend } from "./guests/table/nftables-guest-backend.ts";
export { isInPool, parseRoutedPool } from "./guests/table/routed-pool.ts";
export { type AlwaysAccept, type CompileOptions, compileNftables } from "./host-table/compile.ts";
export { namesFile, outboundName } from "./host-table/names-file.ts";
export { type RouteShare, routeShares } from "./host-table/route-shares.ts";
export { MODE_COMMENTS, OUTBOUND_MODE_COMMENTS } from "./host-table/ruleset.ts";
export {
  type HostInventory,
  inventoryReport,
} from "./inventory.ts";
export { loadNewerBootScript } from "./load-boot-script.ts";
export { readNamesFile, updateHostsFile } from "./names/hosts-block.ts";
export { LinkResolvers } from "./names/link-resolvers.ts";
export {
  type NamesDetail,
  type NamesView,
  requestNames,
  serveNames,
} from "./names/names-socket.ts";
export { createResolverReader, parseResolvers, type ResolverSources } from "./names/resolvers.ts";
export type { PolicyRecord } from "./record.ts";
export type { AgentDeps } from "./runtime/agent-deps.ts";
export { AgentDriver } from "./runtime/agent-driver.ts";
export type { AgentLog } from "./runtime/agent-log.ts";
export {
  AgentRuntime,
  type AgentRuntimeOptions,
  type RuntimeWorkload,
} from "./runtime/agent-runtime.ts";
export { type ConntrackUsage, conntrackUsage } from "./runtime/conntrack-usage.ts";
export type { GuestLink, HostedGuests } from "./runtime/guest-driver.ts";
export { inspectNodeNetwork } from "./runtime/node-network.ts";
export { networkDirectoryOf, runtimeDirectoryOf } from "./runtime/runtime-directory.ts";
export { Semaphore } from "./runtime/semaphore.ts";
export { type AgentTransport, type CoreConnection, natsTransport } from "./runtime/transport.ts";
export { watchLocalFile } from "./runtime/watch-local-file.ts";
export type {
  AgentEffect,
  AgentEnv,
  AgentMessage,
  AgentSubjects,
} from "./session/contract.ts";
export { DRIFT_MS } from "./session/contract.ts";
export type { SessionStatus } from "./session/phase.ts";
export { AgentSession } from "./session/session.ts";
export { ANY_WORKLOAD, FileStore } from "./store/file-store.ts";
export { GuestFileStore } from "./store/guest-file-store.ts";
export {
  type GuestStore,
  restoreGuests,
  type StoredGuests,
} from "./store/guest-store.ts";
export { GuestsFileCopy } from "./store/guests-file-copy.ts";
export type { PolicyStore, StoredState } from "./store/policy-store.ts";
export { lockRuleset, lockStateDirectory } from "./store/state-lock.ts";
