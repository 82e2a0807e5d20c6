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
export const SLOW_SERVICE_WAIT_MS = 5000;
/** The time for an instance that has just started, and that its peers do not know yet. */
const NEW_INSTANCE_WAIT_MS = 20;
/** An instance that is not ready may know none of its peers, so they get this long. */
const UNKNOWN_PEERS_WAIT_MS = 300;

/** The services' answers, and who gave none although NATS has a connection from them. */
export interface ServiceSurvey {
  /** Sorted by service and instance. */
  readonly services: readonly ServiceStatusResponse[];
  /** The services of which no instance answered in time. */
  readonly unresponsive: readonly string[];
  /** The instances of the other services that did not. */
  readonly hungInstances: readonly Pick<ServiceStatusResponse, "service" | "instance">[];
}

/**
 * Returns the status of every running instance of `services`, as soon as none can be missing. Each
 * instance names its peers, and NATS says at once if a service or a peer has no connection. Throws
 * BusError `denied` or `no-responders`.
 */
export async function awaitSlowServices(
  bus: Bus,
  services: readonly string[],
  waitMs: number = SLOW_SERVICE_WAIT_MS,
): Promise<ServiceSurvey> {
  const statuses: ServiceStatusResponse[] = [];
  const connected: string[] = [];
  const connectedPeers: { service: string; instance: string }[] = [];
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
      if (await ping(bus, name, waitMs)) connected.push(name);
      const own = statuses.filter(({ service }) => service === name);
      const peers = new Set(own.flatMap((status) => status.peers));
      await Promise.all([
        ...[...peers].map(async (instance) => {
          if (await ping(bus, `${name}.${instance}`, waitMs))
            connectedPeers.push({ service: name, instance });
        }),
        own.every(({ ready }) => ready) || sleep(UNKNOWN_PEERS_WAIT_MS),
      ]);
    };
    await Promise.all([...services.map(awaitService), sleep(NEW_INSTANCE_WAIT_MS)]);
    const answered = new Set(statuses.map(keyOf));
    return {
      services: statuses.sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1)),
      unresponsive: services.filter(
        (name) => connected.includes(name) && statuses.every(({ service }) => service !== name),
      ),
      hungInstances: connectedPeers.filter((peer) => !answered.has(keyOf(peer))),
    };
  } catch (error) {
    const message = `the services could not be listed: ${messageOf(error)}`;
    throw new BusError(isDenied(error) ? "denied" : "no-responders", message, { cause: error });
  } finally {
    subscription.unsubscribe();
  }
}

function keyOf({ service, instance }: Pick<ServiceStatusResponse, "service" | "instance">): string {
  return `${service} ${instance}`;
}

/**
 * Returns false if NATS has no connection from the target. An instance handles requests in order, so its
 * status has arrived when it answers this.
 */
async function ping(bus: Bus, target: string, waitMs: number): Promise<boolean> {
  const subject = `$SRV.PING.${bus.names.prefix}-${target}`;
  const answers = await collect(bus, subject, {
    waitMs,
    decode: () => true,
    isComplete: () => true,
  });
  return answers !== undefined;
}
