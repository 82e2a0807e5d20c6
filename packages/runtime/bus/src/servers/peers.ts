// The members of JetStream's meta group, among which NATS places the streams' replicas. Only the system
// account may ask. See `jsLeaderServerRemoveRequest` in https://github.com/nats-io/nats-server/blob/v2.15.1/server/jetstream_api.go
import type { Bus } from "../connection/connect.ts";
import { peerId } from "./peer-id.ts";

const TIMEOUT_MS = 5000;

interface MetaResponse {
  readonly data?: {
    readonly meta_cluster?: {
      readonly leader?: string;
      readonly replicas?: readonly { readonly peer: string; readonly current: boolean }[];
    };
  };
}

/** A server's place in the meta group. */
export type PeerState = "absent" | "lagging" | "current";

/** Asks the meta group's leader, and returns a lookup by server name. Throws if no leader answers. */
export async function readPeers({ nc }: Bus): Promise<(server: string) => PeerState> {
  const request = JSON.stringify({ leader_only: true });
  const answer = await nc.request("$SYS.REQ.SERVER.PING.JSZ", request, { timeout: TIMEOUT_MS });
  const { leader, replicas = [] } = answer.json<MetaResponse>().data?.meta_cluster ?? {};
  if (!leader) throw new Error("the cluster has no leader");
  return (server) => {
    if (server === leader) return "current";
    const replica = replicas.find(({ peer }) => peer === peerId(server));
    if (replica === undefined) return "absent";
    return replica.current ? "current" : "lagging";
  };
}

/** Removes a server from the meta group, which moves its replicas to another. Throws if NATS refuses. */
export async function removePeer({ nc }: Bus, server: string): Promise<void> {
  const request = JSON.stringify({ peer: server, peer_id: peerId(server) });
  const answer = await nc.request("$JS.API.SERVER.REMOVE", request, { timeout: TIMEOUT_MS });
  const { error } = answer.json<{ readonly error?: { readonly description?: string } }>();
  if (error !== undefined) throw new Error(`NATS did not remove ${server}: ${error.description}`);
}
