export { resolveAccess } from "./access.ts";
export { ApiFailure } from "./api-failure.ts";
export { ensureTopology } from "./apply-topology.ts";
export { callService } from "./call-service.ts";
export { readClaimedAuthor } from "./claimed-author.ts";
export * from "./client.ts";
export { traceHeaders } from "./driver/headers.ts";
export { NatsDriver } from "./driver/nats-driver.ts";
export { respondToInbox } from "./inbox.ts";
export {
  isStringList,
  Journal,
  type JournalFolder,
  type JournalFormat,
} from "./journal/journal.ts";
export { JOURNAL_OPTIONS, journalFolder } from "./journal/journal-folder.ts";
export type { JournalFile } from "./journal/json-lines-file.ts";
export { Operations } from "./operations.ts";
export { optionsHelp, type ServiceOptions, serviceOptions } from "./options.ts";
export {
  choice,
  count,
  defaultsOf,
  ms,
  type OwnValues,
  ownOptions,
  text,
} from "./own-options.ts";
export { LEASE_MS } from "./peer-liveness.ts";
export { type RecordStore, recordStore } from "./record-store.ts";
export type { WriteGate } from "./reserve/write-gate.ts";
export { runService, type ServiceMain } from "./run-service.ts";
export { runServices, type ServicePart, servicePart } from "./run-services.ts";
export { type RunningService, SERVICE_VERSION, STARTUP_GRACE_MS, startService } from "./service.ts";
export { type ServiceContext, serviceContext } from "./service-context.ts";
export type { InfrastructureHealth, ServiceEnv, ServiceReducer } from "./service-definition.ts";
export { partitionOfSlot, SLOTS_CONTEXT, Slots } from "./slots.ts";
export { WATCH_LIMIT, WATCH_SILENCE_MS, type WatchNext, WatchServer } from "./watch-server.ts";
