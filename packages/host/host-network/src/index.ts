export { type Netns, netnsOf } from "@ringwall/netlink";
export { ignoreLinkLocal, turnOnHairpin } from "./bridge-settings.ts";
export {
  type BridgeRole,
  classifyBridges,
  ENGINE_BRIDGE,
  hostOnlyBridges,
  isPrivate,
  leadsElsewhere,
  roleByName,
} from "./bridges.ts";
export { forgetListings, listCached } from "./events/listing-cache.ts";
export { watchNetwork } from "./events/network-monitor.ts";
export { watchNewLinks } from "./events/watch-new-links.ts";
export { isGuestPort, type Link, listLinks, PORT_KINDS, readAddressesBehind } from "./links.ts";
export { listAllRoutes } from "./list-routes.ts";
export {
  type AcceptedSocket,
  acceptedSockets,
  balancedUdpPorts,
  countConnections,
  listeningPorts,
  type ReadProc,
  socketOwners,
} from "./listening-ports.ts";
export { readLocalRoutes } from "./local-routes.ts";
export { listForwarding, listNeighbours, type Solicitation, solicit } from "./neighbours.ts";
export {
  BRIDGE_SWITCH,
  type HostNetwork,
  type InspectedNetwork,
  NetworkReader,
  NO_NETWORK,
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
  readInterfaceAddresses,
  readRoutableAddresses,
} from "./own-addresses.ts";
export { RouteTable } from "./routes.ts";
export type { ForwardingEntry } from "./rtnetlink/neighbour-messages.ts";
export type { Route } from "./rtnetlink/route-messages.ts";
export type { HostSurvey, OpenTunnel, SideRoute } from "./survey.ts";
