import { setTimeout as sleep } from "node:timers/promises";
import { createInbox } from "@nats-io/nats-core";
import { messageOf } from "@ringwall/basics";
import {
  readMessage,
  type ServiceStatusResponse,
  ServiceStatusResponseSchema,
} from "@ringwall/wire";
import type { Bus } from "../connection/connect.ts";
import { BusError, isDenied } from "../errors.ts";
import { collect } from "./collect.ts";

/** How long an instance that is connected to NATS gets to answer. */
const SLOW_INSTANCE_WAIT_MS = 2000;
/** The time for an instance that has just started, and that its peers do not know yet. */
const NEW_INSTANCE_WAIT_MS = 20;
/** An instance that is not ready may know none of its peers, so they get this long. */
const UNKNOWN_PEERS_WAIT_MS = 300;

/**
 * Returns the status of every running instance of `services`, as soon as none can be missing. Each
 * instance names its peers, and NATS says at once if a service or a peer has no connection. Leaves out an
 * instance that hangs. Throws BusError `denied` or `no-responders`.
 */
export async function listInstances(
  bus: Bus,
  services: readonly string[],
): Promise<ServiceStatusResponse[]> {
  const statuses: ServiceStatusResponse[] = [];
  const inbox = createInbox(bus.inboxPrefix);
  const subscription = bus.nc.subscribe(inbox, {
    callback: (error, { data }) => {
      // The notice that nobody subscribes has no payload.
      if (error !== null || data.length === 0) return;
      const status = readMessage(ServiceStatusResponseSchema, data);
      if (status !== undefined) statuses.push(status);
    },
  });
  try {
    bus.nc.publish(bus.names.api("service.status"), undefined, { reply: inbox });
    const awaitService = async (name: string): Promise<void> => {
      await ping(bus, name);
      const own = statuses.filter(({ service }) => service === name);
      const peers = new Set(own.flatMap((status) => status.peers));
      await Promise.all([
        ...[...peers].map((peer) => ping(bus, `${name}.${peer}`)),
        own.every(({ ready }) => ready) || sleep(UNKNOWN_PEERS_WAIT_MS),
      ]);
    };
    await Promise.all([...services.map(awaitService), sleep(NEW_INSTANCE_WAIT_MS)]);
    return statuses;
  } catch (error) {
    const message = `the services could not be listed: ${messageOf(error)}`;
    throw new BusError(isDenied(error) ? "denied" : "no-responders", message, { cause: error });
  } finally {
    subscription.unsubscribe();
  }
}

/** An instance handles requests in order, so its status has arrived when it answers this. */
async function ping(bus: Bus, target: string): Promise<void> {
  await collect(bus, `$SRV.PING.${bus.names.prefix}-${target}`, {
    waitMs: SLOW_INSTANCE_WAIT_MS,
    decode: () => true,
    isComplete: () => true,
  });
}
