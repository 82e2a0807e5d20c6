export { natsUrl, parseAddress, parseCluster, portOf, serverName } from "./address.ts";
export { ignoreServerFolders, readClusterFolders } from "./cluster-folders.ts";
export { readConsoleSetup } from "./console-setup.ts";
export { folderOf, type Installation, requireEmpty, writeInstallation } from "./installation.ts";
export { readControlAccount } from "./migrate/control-account.ts";
export { listUnmigratedStreams, migrateStore, StoreConflict } from "./migrate/migrate-store.ts";
export { accountDirectory, listDirectory, listStreams } from "./migrate/store-layout.ts";
export {
  type Programs,
  planReplacement,
  type Replacement,
  writeReplacement,
} from "./replacement.ts";
export { NATS_COPY, needsNatsCopy, type Server } from "./server-folder.ts";
export { serviceProgram } from "./service-access.ts";
export {
  listOmissions,
  omissionText,
  readSingleServer,
  requireHostsUrl,
  type SingleServer,
} from "./single-server.ts";
export {
  BACKUP_KEYS,
  CONSOLE_ENVIRONMENT_FILE,
  ENVIRONMENT_FILE,
  PLAIN_BACKUPS,
  SYSTEM_BACKUPS,
  SYSTEM_STORE,
} from "./units.ts";
