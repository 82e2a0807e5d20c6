export { withCompileCache } from "./compile-cache.ts";
export {
  findDefaultKeys,
  SERVER_DIRECTORY,
  setDefaultKeys,
  userDirectory,
} from "./default-keys.ts";
export {
  findProgram,
  INSTALLATION_ROOT,
  IS_CHECKOUT,
  SHOP_EXAMPLE,
  toolsDirectory,
} from "./installation.ts";
export { provideNatsServer } from "./nats-server.ts";
export type { ProgramName } from "./programs.ts";
export { ALL_IN_ONE_NODE_OPTIONS } from "./programs.ts";
export { httpRequest } from "./tools/http-request.mjs";
export type { NatsBinary } from "./tools/nats-server.mjs";
export { proxyFor } from "./tools/proxy.mjs";
