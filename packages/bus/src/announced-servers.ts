// A context from before a control plane grew names only the first server. The NATS client learns the
// others while it runs; these functions keep them for a process that starts while the first is down.
import type { ConnectionOptions, NatsConnection } from "@nats-io/nats-core";
import { type Context, readKnownServers, rememberServers } from "@ringwall/keys";
import { connect } from "./transport.ts";

type Place = Pick<Context, "url" | "serversFile">;

/**
 * Connects to the configured servers, or else to the remembered ones, and remembers those that the
 * cluster announces from then on. Rejects with the error of the configured servers.
 */
export async function connectToCluster(
  settings: ConnectionOptions,
  place: Place,
): Promise<NatsConnection> {
  if (place.serversFile === undefined || settings.ignoreClusterUpdates) return connect(settings);
  const configured = [settings.servers ?? []].flat();
  const nc = await connect(settings).catch((error: unknown) => {
    const known = readKnownServers(place);
    if (known.length === 0) throw error;
    const servers = [...known, ...configured];
    return connect({ ...settings, servers, noRandomize: true }).catch(() => Promise.reject(error));
  });
  const remember = () => {
    const others = nc.info?.connect_urls?.filter((server) => !configured.includes(server));
    return rememberServers(place, others ?? []);
  };
  const statuses = nc.status();
  const watch = async () => {
    for await (const { type } of statuses) {
      if (type === "update" || type === "reconnect") await remember();
    }
  };
  await remember();
  void watch();
  return nc;
}
