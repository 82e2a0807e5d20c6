import { randomUUID } from "node:crypto";
import { AckPolicy, DeliverPolicy } from "@nats-io/jetstream";
import { createInbox, nanos } from "@nats-io/nats-core";
import type { Bus } from "../connection/connect.ts";
import { parseDeliveryInfo } from "../driver/delivery-info.ts";
import { isReplicated, leaderInfo } from "../driver/leader.ts";

/** NATS places each consumer on a random replica. This many miss one of three once in 60,000 runs. */
const MAX_CONSUMERS = 30;
const READ_TIMEOUT_MS = 10_000;
const IDLE_TIMEOUT_MS = 2000;
const HEARTBEAT_MS = 400;
/** The first heartbeat can overtake the first record. */
const DRAINED_HEARTBEATS = 2;
const INACTIVE_MS = 30_000;

/** The result of reading CONFIG from each of its replicas. */
export interface ReplicaComparison {
  /** The servers that lack a record which another one has, each with the first such sequence. */
  readonly damaged: readonly { readonly server: string; readonly sequence: number }[];
  /** The servers that could not be read to the end. */
  readonly unread: readonly string[];
}

/**
 * Compares the sequences in each replica of CONFIG. Returns undefined if it has no replicas. The stream's
 * state cannot tell, because a server notices a damaged record only when it reads it, and then skips it.
 */
export async function compareConfigReplicas(bus: Bus): Promise<ReplicaComparison | undefined> {
  const stream = bus.names.stream("CONFIG");
  const info = await leaderInfo(bus, stream);
  if (!isReplicated(info)) return undefined;
  const { leader = "", replicas = [] } = info.cluster ?? {};
  const end = info.state.last_seq;
  if (end === 0) return { damaged: [], unread: [] };
  const wanted = new Set([
    leader,
    ...replicas.filter((each) => each.current).map(({ name }) => name),
  ]);
  const found = new Map<string, readonly number[]>();
  /** The servers that delivered fewer records than they claim to have, and have no more to deliver. */
  const exhausted = new Set<string>();
  for (let tries = 0; wanted.size > 0 && tries < MAX_CONSUMERS; tries += 1) {
    const [name, inbox] = [
      `${bus.names.prefix}-compare-${randomUUID()}`,
      createInbox(bus.inboxPrefix),
    ];
    const { cluster, num_pending: claimed } = await bus.jsm.consumers.add(stream, {
      name,
      deliver_subject: inbox,
      deliver_policy: DeliverPolicy.All,
      ack_policy: AckPolicy.None,
      headers_only: true,
      mem_storage: true,
      num_replicas: 1,
      idle_heartbeat: nanos(HEARTBEAT_MS),
      inactive_threshold: nanos(INACTIVE_MS),
    });
    const server = cluster?.leader ?? "";
    if (wanted.delete(server)) {
      const { sequences, isDrained } = await readSequences(bus, inbox, end);
      found.set(server, sequences);
      // No later record reveals a damaged last one.
      if (isDrained && sequences.length < claimed) exhausted.add(server);
    }
    // The server deletes an abandoned consumer by itself.
    await bus.jsm.consumers.delete(stream, name).catch(() => undefined);
  }
  const all = [...new Set([...found.values()].flat())].sort((a, b) => a - b);
  const damaged = [...found].flatMap(([server, sequences]) => {
    const compared = exhausted.has(server) ? all : all.slice(0, sequences.length);
    const sequence = compared.find((each, at) => sequences[at] !== each);
    return sequence === undefined ? [] : [{ server, sequence }];
  });
  const servers = [leader, ...replicas.map(({ name }) => name)];
  return {
    damaged,
    unread: servers.filter((server) => (found.get(server)?.at(-1) ?? 0) < end).sort(),
  };
}

interface Reading {
  readonly sequences: readonly number[];
  /** True if the server has reported since the last record that it has nothing more to deliver. */
  readonly isDrained: boolean;
}

/** Returns the sequences that a consumer delivers, up to `end` or a timeout. It waits for a subscriber. */
function readSequences(bus: Bus, inbox: string, end: number): Promise<Reading> {
  return new Promise((resolve) => {
    const sequences: number[] = [];
    let heartbeats = 0;
    const finish = () => {
      clearTimeout(limit);
      clearTimeout(idle);
      subscription.unsubscribe();
      resolve({ sequences, isDrained: heartbeats >= DRAINED_HEARTBEATS });
    };
    const [limit, idle] = [
      setTimeout(finish, READ_TIMEOUT_MS),
      setTimeout(finish, IDLE_TIMEOUT_MS),
    ];
    const subscription = bus.nc.subscribe(inbox, {
      callback: (error, message) => {
        if (error !== null || subscription.isClosed()) return;
        const isIdle = message.headers?.get("Nats-Last-Consumer") === String(sequences.length);
        heartbeats = isIdle ? heartbeats + 1 : 0;
        const place = parseDeliveryInfo(message.reply);
        if (place === undefined) return;
        // A message that was lost on the way says nothing about the replica.
        const isNext = place.delivery === sequences.length + 1;
        if (isNext) sequences.push(place.sequence);
        if (isNext && place.sequence < end) idle.refresh();
        else finish();
      },
    });
  });
}
