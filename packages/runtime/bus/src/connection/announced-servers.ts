// A context from before a control plane grew names only the first server. The NATS client learns the
// others while it runs; these functions keep them for a process that starts while the first is down.
import type { ConnectionOptions, NatsConnection } from "@nats-io/nats-core";
import { type Context, readKnownServers, rememberServers } from "@ringwall/keys";
import { isCutOff } from "./cluster-info.ts";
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
  if (settings.ignoreClusterUpdates) return connect(settings);
  const configured = [settings.servers ?? []].flat();
  const first = await connect(settings).catch((error: unknown) => {
    const known = readKnownServers(place);
    if (known.length === 0) throw error;
    const servers = [...known, ...configured];
    return connect({ ...settings, servers, noRandomize: true }).catch(() => Promise.reject(error));
  });
  const nc = await avoidCutOffServer(first, settings, place);
  if (place.serversFile === undefined) return nc;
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

/** Replaces a connection to a server that has lost its cluster, if a server that has not is reachable. */
async function avoidCutOffServer(
  nc: NatsConnection,
  settings: ConnectionOptions,
  place: Place,
): Promise<NatsConnection> {
  if (!isCutOff(nc.info)) return nc;
  const own = [nc.getServer(), ...(nc.info?.connect_urls ?? [])];
  const all = new Set([settings.servers ?? [], readKnownServers(place)].flat());
  const others = [...all].filter((server) => !own.includes(server));
  if (others.length === 0) return nc;
  const other = await connect({ ...settings, servers: others }).catch(() => undefined);
  const [kept, dropped] = other === undefined || isCutOff(other.info) ? [nc, other] : [other, nc];
  await dropped?.close();
  return kept;
}
