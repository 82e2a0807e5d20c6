import { hash } from "node:crypto";
import { type Cluster, type ObjectEvent, statusOf } from "./cluster.ts";
import type { Log } from "./model-feed.ts";
import { pause } from "./pause.ts";

/** At most one Event is written in this time. */
const WRITE_INTERVAL_MS = 200;

/** The API server deletes an Event after an hour by default (`--event-ttl`). */
const REFRESH_MS = 30 * 60_000;

/** The delay after a failed write doubles up to this. */
const RETRY_MAX_MS = 60_000;

const MESSAGE_CHARACTERS = 1_000;

/** An Event that an object should have. */
export type WantedEvent = Omit<ObjectEvent, "name">;

/**
 * Writes Kubernetes Events. A Warning is renewed for as long as it is wanted, and a Normal one is
 * written once. Nothing waits for these writes.
 */
export class EventWriter {
  readonly #log: Log;
  /** By the Event's name. `dueMs` is a monotonic time. */
  #events = new Map<string, { readonly event: ObjectEvent; dueMs: number }>();

  constructor(log: Log) {
    this.#log = log;
  }

  /** Replaces the wanted Events. An object gets the first one for each reason. */
  replace(wanted: readonly WantedEvent[]): void {
    const before = this.#events;
    this.#events = new Map();
    for (const each of wanted) {
      const { object, reason } = each;
      // Every instance derives the same name, so a restart adds no second Event.
      const name = `ringwall.${hash("sha256", `${object.kind} ${object.uid} ${reason}`).slice(0, 24)}`;
      if (this.#events.has(name)) continue;
      const message = [...each.message].slice(0, MESSAGE_CHARACTERS).join("");
      const known = before.get(name);
      const fresh = { event: { ...each, name, message }, dueMs: performance.now() };
      this.#events.set(name, known?.event.message === message ? known : fresh);
    }
  }

  /** Writes until the signal aborts. */
  async run(cluster: Pick<Cluster, "writeEvent">, signal: AbortSignal): Promise<void> {
    let delayMs = WRITE_INTERVAL_MS;
    while (!signal.aborted) {
      await pause(delayMs, signal);
      const nowMs = performance.now();
      const due = [...this.#events.values()].filter(({ dueMs }) => dueMs <= nowMs);
      const [next] = due.sort((a, b) => a.dueMs - b.dueMs);
      if (next === undefined) continue;
      try {
        await cluster.writeEvent(next.event, signal);
        next.dueMs = next.event.type === "Warning" ? nowMs + REFRESH_MS : Number.POSITIVE_INFINITY;
        delayMs = WRITE_INTERVAL_MS;
      } catch (error) {
        if (delayMs === WRITE_INTERVAL_MS && !signal.aborted) this.#logFailure(error);
        // The others go first, because only this namespace may be refusing Events.
        next.dueMs = nowMs;
        delayMs = Math.min(2 * delayMs, RETRY_MAX_MS);
      }
    }
  }

  #logFailure(error: unknown): void {
    const isForbidden = statusOf(error) === 403;
    const detail = isForbidden ? "the registrar needs create and patch on events" : String(error);
    this.#log("warn", "a Kubernetes Event can't be written; trying again", { detail });
  }
}
