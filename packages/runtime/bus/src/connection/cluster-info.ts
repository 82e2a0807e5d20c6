import type { NatsConnection, ServerInfo } from "@nats-io/nats-core";

/** True if the connected server is configured as a member of a cluster. */
export function isClustered({ info }: NatsConnection): boolean {
  return Boolean(info?.cluster);
}

/**
 * True if a server has lost its routes to all others. It then announces only its own address. One
 * that never had a route announces none, and one with several addresses is not recognized. See
 * `updateServerINFOAndSendINFOToClients` in https://github.com/nats-io/nats-server/blob/main/server/server.go
 */
export function isCutOff(info: ServerInfo | undefined): boolean {
  return Boolean(info?.cluster) && info?.connect_urls?.length === 1;
}

/** True if the connected server is in a cluster, and not known to be cut off from it. */
export function hasPeers(nc: NatsConnection): boolean {
  return isClustered(nc) && !isCutOff(nc.info);
}
