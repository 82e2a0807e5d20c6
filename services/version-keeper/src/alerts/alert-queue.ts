import { create } from "@bufbuild/protobuf";
import type { AlertSinkSpec } from "@ringwall/policy";
import { ALERTS, type EventName } from "@ringwall/problems";
import {
  type AlertEvent,
  type AlertState,
  type QueuedAlert,
  QueuedAlertSchema,
  StoredAlertSinkSchema,
} from "@ringwall/wire";
import { decodeDestination, encodeDestination } from "./destination.ts";
import type { NotificationBody } from "./notification.ts";

/** The work of each round grows with the square of this number, on the thread that delivers policies. */
export const MAX_SINKS = 100;
export const MAX_QUEUED = 100;
/** Keeps the stored state well below the size limit of a NATS message. */
const MAX_QUEUED_LENGTH = 256 * 1024;
const MAX_AGE_MS = 24 * 3600 * 1000;

/**
 * Replaces the sinks. One that keeps its name keeps its undelivered notifications. Returns a problem
 * if there are too many to use them all, or else an empty string.
 */
export function setSinks(state: AlertState, all: readonly AlertSinkSpec[]): string {
  const specs = all.slice(0, MAX_SINKS);
  const before = new Map(state.sinks.map((sink) => [sink.name, sink]));
  state.sinks = specs.map((spec) => {
    const { name, format = "ringwall", events = [] } = spec;
    const url = encodeDestination(spec);
    const known = before.get(name);
    if (known !== undefined && decodeDestination(known.url).format !== format) {
      // The receiver may have discarded the former bodies, so it gets the firing alerts again.
      for (const alert of state.firing) alert.sinks = alert.sinks.filter((each) => each !== name);
    }
    const sink = known?.url === url ? known : create(StoredAlertSinkSchema, { name, url });
    sink.events = [...events];
    return sink;
  });
  const names = new Set(specs.map(({ name }) => name));
  for (const each of [...state.queue, ...state.firing]) {
    each.sinks = each.sinks.filter((name) => names.has(name));
  }
  state.queue = state.queue.filter(({ sinks }) => sinks.length > 0);
  return all.length > MAX_SINKS ? `only ${MAX_SINKS} of the ${all.length} sinks are used` : "";
}

/** Returns the names of the sinks that subscribe to an event. PagerDuty gets an informational one only if the sink lists it. */
export function subscribers(state: AlertState, event: AlertEvent): string[] {
  const isDefault = (url: string) =>
    !isInformational(event) || decodeDestination(url).format !== "pagerduty";
  return state.sinks
    .filter(({ events, url }) => (events.length === 0 ? isDefault(url) : events.includes(event)))
    .map(({ name }) => name);
}

/** Queues a notification for some sinks. */
export function enqueue(state: AlertState, body: string, sinks: string[], nowMs: number): void {
  if (sinks.length === 0) return;
  state.queue.push(create(QueuedAlertSchema, { body, sinks, queuedUnixMs: BigInt(nowMs) }));
  trimQueue(state, nowMs);
}

/** Removes a notification from one sink's queue. */
export function dequeue(state: AlertState, queued: QueuedAlert, sink: string): void {
  queued.sinks = queued.sinks.filter((name) => name !== sink);
  state.queue = state.queue.filter(({ sinks }) => sinks.length > 0);
}

/** Drops the notifications that exceed the queue's limits, and counts them by sink. Informational ones go first, then the oldest. */
export function trimQueue(state: AlertState, nowMs: number): void {
  const { queue } = state;
  let length = queue.reduce((sum, { body }) => sum + body.length, 0);
  for (let oldest = queue[0]; oldest !== undefined; oldest = queue[0]) {
    const isExpired = nowMs - Number(oldest.queuedUnixMs) > MAX_AGE_MS;
    if (!isExpired && queue.length <= MAX_QUEUED && length <= MAX_QUEUED_LENGTH) return;
    const informational = isExpired
      ? undefined
      : queue.find(({ body }) => isInformational(eventOf(body)));
    const dropped = informational ?? oldest;
    queue.splice(queue.indexOf(dropped), 1);
    length -= dropped.body.length;
    for (const sink of state.sinks) {
      if (dropped.sinks.includes(sink.name)) sink.dropped += 1;
    }
  }
}

function eventOf(body: string): EventName {
  return (JSON.parse(body) as NotificationBody).event;
}

function isInformational(event: EventName): boolean {
  return event !== "test" && ALERTS[event]?.severity === "info";
}
