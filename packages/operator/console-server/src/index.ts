export { requireContainer } from "./container.ts";
export { findBundle } from "./find-bundle.ts";
export { readPages } from "./pages.ts";
export { CONSOLE_PORT, type ConsoleServer, serveConsole } from "./serve-console.ts";
export { readCertificate } from "./shared/certificate.ts";
export {
  flagOf,
  readClientSecret,
  SHARED_FLAGS,
  SHARED_OPTION_NAMES,
  type SharedOptions,
  variableOf,
} from "./shared/options.ts";
export type { ConsoleRole } from "./shared/roles.ts";
export {
  CALLBACK_PATH,
  parseListenAddress,
  readSharedSettings,
  type SharedSettings,
} from "./shared/settings.ts";
export { Tab } from "./tab.ts";
