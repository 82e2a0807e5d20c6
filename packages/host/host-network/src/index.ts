export { forgetListings, listCached, watchNetwork } from "@ringwall/nftables";
export {
  type BridgeRole,
  classifyBridges,
  ENGINE_BRIDGE,
  hostOnlyBridges,
  isPrivate,
  roleByName,
} from "./bridges.ts";
export { listWithIp, runIp } from "./ip-tool.ts";
export { isGuestPort, type Link, listLinks, PORT_KINDS } from "./links.ts";
export {
  BRIDGE_SWITCH,
  type HostNetwork,
  type InspectedNetwork,
  NetworkReader,
  type ReadHostFile,
  readLocalFile,
} from "./network-reader.ts";
export {
  createAddressReader,
  createBridgeAddressFilter,
  createLinkReader,
  type HostLinks,
  hasSourceAddress,
  interfaceAddresses,
  type ListInterfaces,
} from "./own-addresses.ts";
export { RouteTable } from "./routes.ts";
export type { HostSurvey, OpenTunnel, SideRoute } from "./survey.ts";
export { watchNewLinks } from "./watch-new-links.ts";
