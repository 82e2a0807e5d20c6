// The one place that decides how many copies of each stream there are.
import type { StreamInfo } from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/nats-core";
import { OperatorError } from "@ringwall/basics";
import { isClustered } from "../connection/cluster-info.ts";
import type { Bus } from "../connection/connect.ts";
import { BusError } from "../errors.ts";

const CLUSTER_REPLICAS = 3;

/** A control plane's streams; undefined stands for a missing one. */
type Streams = readonly (StreamInfo | undefined)[];

/** Returns the highest replica count of the streams, and 1 if there are none. */
export function mostReplicas(streams: Streams): number {
  return Math.max(1, ...streams.map((info) => info?.config.num_replicas ?? 1));
}

/**
 * Returns `wanted`, or else the default: 3 in a cluster, 1 on a single server, and never fewer than a
 * stream has. Throws OperatorError if a single server is asked for several replicas.
 */
export function chooseReplicas(
  nc: NatsConnection,
  wanted: number | undefined,
  streams: Streams,
): number {
  // Without a connection, a cluster would look like a single server.
  if (nc.info === undefined) throw new BusError("unreachable", "lost the connection to NATS");
  if (isClustered(nc)) return wanted ?? Math.max(CLUSTER_REPLICAS, mostReplicas(streams));
  if ((wanted ?? 1) === 1) return 1;
  throw new OperatorError("refused", `${wanted} replicas need a cluster, but NATS is one server`);
}

/** Throws OperatorError `refused` if a stream has its only copy on this server. */
export async function requireOtherCopies({ jsm }: Bus, server: string): Promise<void> {
  const streams: string[] = [];
  for await (const { config, cluster } of jsm.streams.list())
    if (config.num_replicas === 1 && cluster?.leader === server) streams.push(config.name);
  if (streams.length === 0) return;
  throw new OperatorError("refused", `${server} has the only copy of these streams:`, {
    lines: streams,
    hint: "run `ringwall topology apply` first",
  });
}
