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
  outcome: HeldResponse | EffectFailed | undefined;
}

/**
 * Asks the version-keepers whether the control plane is held. A late answer means that a keeper is slow,
 * or that it has died. So the query is repeated, and the answer to an earlier request still counts.
 */
export class HoldQueries {
  readonly #context: RendererContext;
  #timeoutMs = MIN_TIMEOUT_MS;

  constructor(context: RendererContext) {
    this.#context = context;
  }

  /** Returns what the keepers consider lost, if anything. Throws EffectFailed if none answers. */
  *ask(request: Query["request"]): Task<string | undefined> {
    const { tasks } = this.#context;
    const query: Query = { request, signal: tasks.newSignal(), outcome: undefined };
    while (query.outcome === undefined) {
      tasks.start(this.#request(query, this.#timeoutMs));
      yield* waitForSignal(query.signal, REPEAT_MS);
    }
    if (query.outcome instanceof EffectFailed) throw query.outcome;
    return query.outcome.reason || undefined;
  }

  *#request(query: Query, timeoutMs: number): Task<void> {
    const { names, tasks } = this.#context;
    const outcome = yield* attempt(callService(names, "plane.held", query.request, { timeoutMs }));
    if (query.outcome !== undefined) return;
    if (outcome instanceof EffectFailed && outcome.code === "timeout")
      this.#timeoutMs = Math.max(this.#timeoutMs, Math.min(2 * timeoutMs, MAX_TIMEOUT_MS));
    query.outcome = outcome;
    tasks.signal(query.signal);
  }
}
