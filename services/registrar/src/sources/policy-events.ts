import { hash } from "node:crypto";
import type { PolicyProblem, PolicyReference } from "@ringwall/kubernetes/policies";
import { type Cluster, statusOf, type Warning } from "./cluster.ts";
import { pause } from "./pause.ts";
import type { Log } from "./policy-feed.ts";

/** At most one Event is written in this time. */
const WRITE_INTERVAL_MS = 200;

/** The API server deletes an Event after an hour by default (`--event-ttl`). */
const REFRESH_MS = 30 * 60_000;

/** The delay after a failed write doubles up to this. */
const RETRY_MAX_MS = 60_000;

const MESSAGE_CHARACTERS = 1_000;

/** Keeps a Kubernetes Event on each policy that has a problem. Nothing waits for these writes. */
export class PolicyEvents {
  readonly #log: Log;
  /** By the Event's name. `dueMs` is a monotonic time. */
  #events = new Map<string, { readonly warning: Warning; dueMs: number }>();

  constructor(log: Log) {
    this.#log = log;
  }

  /** Replaces the problems. A policy's Event has its first problem of each kind. */
  update(
    problems: readonly PolicyProblem[],
    references: ReadonlyMap<string, PolicyReference>,
  ): void {
    const before = this.#events;
    this.#events = new Map();
    for (const problem of problems) {
      const object = references.get(problem.object);
      const warning = object && warningOf(object, problem);
      if (warning === undefined || this.#events.has(warning.name)) continue;
      const known = before.get(warning.name);
      const isKnown = known?.warning.message === warning.message;
      this.#events.set(warning.name, isKnown ? known : { warning, dueMs: performance.now() });
    }
  }

  /** Writes until the signal aborts. */
  async run(cluster: Pick<Cluster, "warn">, signal: AbortSignal): Promise<void> {
    let delayMs = WRITE_INTERVAL_MS;
    while (!signal.aborted) {
      await pause(delayMs, signal);
      const nowMs = performance.now();
      const due = [...this.#events.values()].filter(({ dueMs }) => dueMs <= nowMs);
      const [event] = due.sort((a, b) => a.dueMs - b.dueMs);
      if (event === undefined) continue;
      try {
        await cluster.warn(event.warning, signal);
        event.dueMs = nowMs + REFRESH_MS;
        delayMs = WRITE_INTERVAL_MS;
      } catch (error) {
        if (delayMs === WRITE_INTERVAL_MS && !signal.aborted) this.#logFailure(error);
        // The others go first, because only this namespace may be refusing Events.
        event.dueMs = nowMs;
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

function warningOf(object: PolicyReference, { code, message }: PolicyProblem): Warning {
  const reason = code === "over-budget" ? "OverBudget" : "NotTranslatedExactly";
  const { kind, namespace, name, uid } = object;
  const path = namespace === undefined ? name : `${namespace}/${name}`;
  return {
    // Every instance derives the same name, so a restart adds no second Event.
    name: `ringwall.${hash("sha256", `${kind} ${uid} ${reason}`).slice(0, 24)}`,
    object,
    reason,
    message: [...`${kind} ${path}: ${message}`].slice(0, MESSAGE_CHARACTERS).join(""),
  };
}
