import type { StreamInfo } from "@nats-io/jetstream";
import { nanos } from "@nats-io/nats-core";
import { isClustered } from "../connection/cluster-info.ts";
import type { Bus } from "../connection/connect.ts";

/** The shortest election timeout of nats-server: followers silent for longer may have a new leader. */
const ELECTION_TIMEOUT_MS = 4000;

/**
 * Returns a stream's state as its leader reports it, and throws if no leader vouches for the answer.
 * While a stream has no leader, every replica answers STREAM.INFO from its own, possibly stale, copy:
 * see `jsStreamInfoRequest` in https://github.com/nats-io/nats-server/blob/main/server/jetstream_api.go
 */
export async function leaderInfo(bus: Bus, stream: string): Promise<StreamInfo> {
  const info = await bus.streamInfo(stream);
  if (info.cluster === undefined) return info;
  // `replicas` lists every member except the one that answers.
  const { leader, replicas = [] } = info.cluster;
  if (!leader || replicas.some(({ name }) => name === leader)) {
    throw new Error(`stream ${stream} has no leader`);
  }
  const inContact = replicas.filter(({ active }) => active < nanos(ELECTION_TIMEOUT_MS));
  if (2 * (inContact.length + 1) <= replicas.length + 1) {
    throw new Error(`the leader of stream ${stream} has lost contact with its replicas`);
  }
  return info;
}

/** True if a consumer of the stream may be placed on a server other than the leader. */
export function isReplicated({ config, cluster }: StreamInfo): boolean {
  return config.num_replicas > 1 || (cluster?.replicas?.length ?? 0) > 0;
}

/**
 * True if the stream is on the connected server, and that server is in no cluster. A server joins one
 * only by a restart, so the stream cannot be replicated or moved without a reconnect.
 */
export function isLocal({ nc }: Bus, { cluster }: StreamInfo): boolean {
  return nc.info !== undefined && !isClustered(nc) && cluster?.leader === nc.info.server_name;
}

/**
 * Asks the leader whether a message that matches one of the filters has at least this sequence and
 * this time. Only a leader answers STREAM.MSG.GET, so this throws while there is none.
 */
export async function hasMessageFrom(
  bus: Bus,
  stream: string,
  filters: readonly string[],
  from: { readonly sequence: number; readonly unixMs: number },
): Promise<boolean> {
  for (const filter of filters.length === 0 ? [">"] : filters) {
    const last = await bus.jsm.streams.getMessage(stream, { last_by_subj: filter });
    if (last !== null && last.seq >= from.sequence && last.time.getTime() >= from.unixMs) {
      return true;
    }
  }
  return false;
}
