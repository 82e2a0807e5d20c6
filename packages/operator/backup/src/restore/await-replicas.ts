import { setTimeout as delay } from "node:timers/promises";
import { AckPolicy, type ConsumerInfo } from "@nats-io/jetstream";
import { type Bus, leaderInfo } from "@ringwall/bus/store";
import type { StreamName } from "@ringwall/streams";
import { type Job, PATIENCE_MS, withRetry } from "../job.ts";

const POLL_MS = 50;

/**
 * Waits until every replica has all records of a restored stream. The leader's `current` flag is not
 * enough: it is already true before a replica starts to fetch the records. So this also counts them
 * with consumers, each of which NATS places on a random replica.
 */
export async function awaitReplicas(bus: Bus, stream: StreamName, job: Job): Promise<void> {
  const name = bus.names.stream(stream);
  const counts = new Map<string | undefined, number>();
  for (let movedMs = performance.now(); performance.now() - movedMs < PATIENCE_MS;) {
    const { cluster, config, state } = await withRetry(job, () => leaderInfo(bus, name));
    const complete = (cluster?.replicas ?? []).filter(
      (replica) => replica.current && (counts.get(replica.name) ?? 0) >= state.messages,
    );
    if (complete.length + 1 >= config.num_replicas) return;
    job.progress(`replicating ${stream}`);
    const probe = await withRetry(job, () => probeReplica(bus, name));
    const server = probe.cluster?.leader;
    if (probe.num_pending > (counts.get(server) ?? 0)) movedMs = performance.now();
    else await delay(POLL_MS);
    counts.set(server, probe.num_pending);
  }
  throw new Error(`the replicas of ${name} do not catch up`);
}

async function probeReplica({ jsm }: Bus, stream: string): Promise<ConsumerInfo> {
  const info = await jsm.consumers.add(stream, {
    ack_policy: AckPolicy.None,
    num_replicas: 1,
    mem_storage: true,
  });
  await jsm.consumers.delete(stream, info.name);
  return info;
}
