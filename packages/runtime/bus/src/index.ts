export { ApiFailure } from "./api/api-failure.ts";
export { callService } from "./api/call-service.ts";
export { readClaimedAuthor } from "./api/claimed-author.ts";
export { Operations } from "./api/operations.ts";
export { WATCH_LIMIT, WATCH_SILENCE_MS, type WatchNext, WatchServer } from "./api/watch-server.ts";
export * from "./client.ts";
export { resolveAccess } from "./connection/access.ts";
export { respondToInbox } from "./connection/inbox.ts";
export { traceHeaders } from "./driver/headers.ts";
export { NatsDriver } from "./driver/nats-driver.ts";
export {
  isStringList,
  Journal,
  type JournalFolder,
  type JournalFormat,
} from "./journal/journal.ts";
export { JOURNAL_OPTIONS, journalFolder, stateDirectory } from "./journal/journal-folder.ts";
export type { JournalFile } from "./journal/json-lines-file.ts";
export type { WriteGate } from "./reserve/write-gate.ts";
export { optionsHelp, type ServiceOptions, serviceOptions } from "./service/options.ts";
export {
  choice,
  count,
  defaultsOf,
  ms,
  type OwnValues,
  ownOptions,
  text,
} from "./service/own-options.ts";
export { runService, type ServiceMain } from "./service/run-service.ts";
export { runServices, type ServicePart, servicePart } from "./service/run-services.ts";
export {
  type RunningService,
  SERVICE_VERSION,
  STARTUP_GRACE_MS,
  startService,
} from "./service/service.ts";
export { type ServiceContext, serviceContext } from "./service/service-context.ts";
export type {
  InfrastructureHealth,
  ServiceEnv,
  ServiceReducer,
} from "./service/service-definition.ts";
export { SLOT_LEASE_MS } from "./slots/peer-liveness.ts";
export { partitionOfSlot, SLOTS_CONTEXT, Slots } from "./slots/slots.ts";
export { ensureTopology } from "./store/apply-topology.ts";
export { type RecordStore, recordStore } from "./store/record-store.ts";
