import { attempt, EffectFailed, type Task, waitForSignal } from "@ringwall/actor";
import { callService } from "@ringwall/bus";
import type { CallRequestInit, HeldResponse } from "@ringwall/wire";
import type { RendererContext } from "../context.ts";

/** A query that has had no answer for this long may have been lost. */
const REPEAT_MS = 5000;
/** A request's timeout starts at the minimum, and doubles with each one that times out. */
const MIN_TIMEOUT_MS = 30_000;
const MAX_TIMEOUT_MS = 3_600_000;

interface Query {
  readonly request: CallRequestInit<"plane.held">;
  readonly signal: string;
  /** The number of its latest request, among those of all queries. */
  number: number;
  /** True once that request has had no answer for `REPEAT_MS`. */
  isLate: boolean;
  outcome: HeldResponse | EffectFailed | undefined;
}

/**
 * Asks the version-keepers whether the control plane is held, for up to 64 partitions at once.
 *
 * A late answer means that a keeper is slow, or that it has died. A slow one must not get all queries
 * again, and its answers must still count. So earlier requests stay open, and only one query at a time
 * is repeated. Keepers answer in order, so an answer shows that the older, unanswered requests were lost.
 * Those are then repeated at once.
 */
export class HoldQueries {
  readonly #context: RendererContext;
  readonly #open = new Set<Query>();
  #requests = 0;
  /** The highest number of a request that was answered. */
  #answered = 0;
  #repeatedMs = Number.NEGATIVE_INFINITY;
  #timeoutMs = MIN_TIMEOUT_MS;

  constructor(context: RendererContext) {
    this.#context = context;
  }

  /** Returns what the keepers consider lost, if anything. Throws EffectFailed if none answers. */
  *ask(request: Query["request"]): Task<string | undefined> {
    const signal = this.#context.tasks.newSignal();
    const query: Query = { request, signal, number: 0, isLate: false, outcome: undefined };
    this.#open.add(query);
    try {
      this.#send(query);
      while (query.outcome === undefined) {
        if (!(yield* waitForSignal(signal, REPEAT_MS))) this.#handleLate(query);
      }
    } finally {
      this.#open.delete(query);
    }
    if (query.outcome instanceof EffectFailed) throw query.outcome;
    return query.outcome.reason || undefined;
  }

  #handleLate(query: Query): void {
    const nowMs = this.#context.moment().monotonicMs;
    query.isLate = true;
    if (query.number < this.#answered) {
      this.#send(query);
    } else if (nowMs - this.#repeatedMs >= REPEAT_MS / 2) {
      // Half, because a timer may fire slightly early, and its query would then skip a turn.
      this.#repeatedMs = nowMs;
      this.#send(query);
    }
  }

  #send(query: Query): void {
    this.#requests += 1;
    query.number = this.#requests;
    query.isLate = false;
    this.#context.tasks.start(this.#request(query, query.number, this.#timeoutMs));
  }

  *#request(query: Query, number: number, timeoutMs: number): Task<void> {
    const { names, tasks } = this.#context;
    const outcome = yield* attempt(callService(names, "plane.held", query.request, { timeoutMs }));
    if (!(outcome instanceof EffectFailed)) {
      this.#answered = Math.max(this.#answered, number);
      for (const other of this.#open)
        if (other !== query && other.isLate && other.number < number) this.#send(other);
    } else if (outcome.code === "timeout" && this.#open.has(query)) {
      this.#timeoutMs = Math.max(this.#timeoutMs, Math.min(2 * timeoutMs, MAX_TIMEOUT_MS));
    }
    query.outcome ??= outcome;
    tasks.signal(query.signal);
  }
}
