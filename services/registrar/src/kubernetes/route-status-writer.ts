import { Backoff } from "@ringwall/basics";
import {
  isSameVerdict,
  type RouteObject,
  type RouteObjects,
  type RouteVerdict,
  wantedParents,
} from "@ringwall/kubernetes/routes";
import { type Cluster, describeFailure, statusOf } from "./cluster.ts";
import type { Log } from "./model-feed.ts";
import { pause } from "./pause.ts";

/** At most one write starts in this time, and one in `NAMESPACE_INTERVAL_MS` for each namespace. */
const WRITE_INTERVAL_MS = 50;
const NAMESPACE_INTERVAL_MS = 200;
const RETRY_MAX_MS = 30_000;

/** The object has changed or is gone, and the watch is about to say so. */
const CONFLICT = 409;

/** What a RouteStatusWriter needs. */
interface StatusWriterDeps {
  readonly cluster: Pick<Cluster, "writeStatus">;
  readonly objects: Pick<RouteObjects, "latest">;
  readonly log: Log;
  /** Called when `failures` changes. */
  readonly onFailures: () => void;
}

/** A status that cannot be written at present. */
interface WriteFailure {
  readonly route: RouteObject;
  readonly message: string;
}

/**
 * Keeps `status.parents` of routes in line with their verdicts. Each namespace has one write under
 * way at most, so one with many routes, or whose writes hang or fail, delays no other.
 */
export class RouteStatusWriter {
  readonly #deps: StatusWriterDeps;
  readonly #signal: AbortSignal;
  /** By title. */
  #verdicts = new Map<string, RouteVerdict>();
  /** The titles to check in each namespace that is being worked on. */
  readonly #queues = new Map<string, Set<string>>();
  readonly #failures = new Map<string, WriteFailure>();
  /** The monotonic time of the last turn that was given out. */
  #turnMs = 0;

  constructor(deps: StatusWriterDeps, signal: AbortSignal) {
    this.#deps = deps;
    this.#signal = signal;
  }

  /** At most one for each namespace. */
  get failures(): WriteFailure[] {
    return [...this.#failures.values()];
  }

  /** Takes the verdicts of a translation that is stored. A route without a verdict keeps its status. */
  replace(verdicts: readonly RouteVerdict[]): void {
    const before = this.#verdicts;
    this.#verdicts = new Map(verdicts.map((verdict) => [verdict.route.title, verdict]));
    for (const [title, verdict] of this.#verdicts) {
      if (!isSameVerdict(before.get(title), verdict)) this.check(title);
    }
  }

  /** Compares a route's status with its verdict soon. Call it when the object changes. */
  check(title: string): void {
    const namespace = this.#verdicts.get(title)?.route.namespace;
    if (namespace === undefined) return;
    const queue = this.#queues.get(namespace);
    if (queue === undefined) void this.#drain(namespace, new Set([title]));
    else queue.add(title);
  }

  async #drain(namespace: string, queue: Set<string>): Promise<void> {
    this.#queues.set(namespace, queue);
    const backoff = new Backoff(NAMESPACE_INTERVAL_MS, RETRY_MAX_MS);
    let hasFailed = false;
    // The loop also visits the titles that are added meanwhile.
    for (const title of queue) {
      await pause(0, this.#signal);
      if (this.#wanted(title) !== undefined) await this.#waitForTurn();
      if (this.#signal.aborted) return;
      queue.delete(title);
      const wanted = this.#wanted(title);
      if (wanted === undefined) continue;
      const { route, object } = wanted;
      try {
        await this.#deps.cluster.writeStatus(route, object, this.#signal);
        hasFailed = false;
        backoff.reset();
      } catch (error) {
        queue.add(title);
        const isConflict = statusOf(error) === CONFLICT;
        if (isConflict) backoff.reset();
        // One failure is normal, as for a route that was just deleted.
        else if (hasFailed && !this.#signal.aborted) this.#report(route, error);
        hasFailed = !isConflict;
      }
      await pause(backoff.nextMs(), this.#signal);
    }
    this.#queues.delete(namespace);
    if (this.#failures.delete(namespace)) this.#deps.onFailures();
  }

  /** Returns the object with the status that it should have, unless it has that. */
  #wanted(title: string): { route: RouteObject; object: object } | undefined {
    const verdict = this.#verdicts.get(title);
    const latest = verdict && this.#deps.objects.latest(verdict.route);
    const parents = verdict && latest && wantedParents(latest, verdict, new Date());
    if (verdict === undefined || parents === undefined) return undefined;
    return { route: verdict.route, object: { ...latest, status: { parents } } };
  }

  async #waitForTurn(): Promise<void> {
    const nowMs = performance.now();
    this.#turnMs = Math.max(this.#turnMs + WRITE_INTERVAL_MS, nowMs);
    await pause(this.#turnMs - nowMs, this.#signal);
  }

  #report(route: RouteObject, error: unknown): void {
    const message = `the API server does not take its status: ${describeFailure(error)}`;
    if (this.#failures.get(route.namespace)?.message === message) return;
    this.#failures.set(route.namespace, { route, message });
    this.#deps.log("warn", "a route's status can't be written; trying again", {
      object: route.title,
      detail: describeFailure(error),
    });
    this.#deps.onFailures();
  }
}
