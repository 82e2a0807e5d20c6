import type { ServiceStatusResponse } from "@ringwall/wire";
import type { Bus } from "../connection/connect.ts";
import { collect } from "./collect.ts";
import { collectStatuses } from "./inspect.ts";

/** How long a service that is connected to NATS gets to answer. */
export const SLOW_SERVICE_WAIT_MS = 5000;

/** The services' answers, and why the other services gave none. */
export interface ServiceSurvey {
  readonly services: readonly ServiceStatusResponse[];
  /** The services that did not answer in time, although NATS has a connection from them. */
  readonly unresponsive: readonly string[];
}

/**
 * Adds the slow services to the answers of a short wait. NATS says at once that nobody subscribes to a
 * service's discovery subject, so a service that is down costs no time.
 */
export async function awaitSlowServices(
  bus: Bus,
  quick: readonly ServiceStatusResponse[],
  expected: readonly string[],
): Promise<ServiceSurvey> {
  const lacking = (statuses: readonly ServiceStatusResponse[], names: readonly string[]) =>
    names.filter((name) => statuses.every(({ service }) => service !== name));
  const missing = lacking(quick, expected);
  const connections = await Promise.all(missing.map((name) => isConnected(bus, name)));
  const slow = missing.filter((_, index) => connections[index]);
  if (slow.length === 0) return { services: quick, unresponsive: [] };
  const answers = await collectStatuses(
    bus,
    SLOW_SERVICE_WAIT_MS,
    (statuses) => lacking(statuses, slow).length === 0,
  );
  const key = ({ service, instance }: ServiceStatusResponse) => `${service} ${instance}`;
  const byKey = new Map(
    [...quick, ...answers.map(({ value }) => value)].map((each) => [key(each), each]),
  );
  const services = [...byKey.values()].sort((a, b) => (key(a) < key(b) ? -1 : 1));
  return { services, unresponsive: lacking(services, slow) };
}

async function isConnected(bus: Bus, service: string): Promise<boolean> {
  const subject = `$SRV.PING.${bus.names.prefix}-${service}`;
  const options = { waitMs: 500, decode: () => true, isComplete: () => true };
  // A user who may not ask cannot rule out a slow service.
  return (await collect(bus, subject, options).catch(() => [])) !== undefined;
}
