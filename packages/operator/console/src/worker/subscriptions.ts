import type { FromWorker, Problem, QueryName } from "../shared/queries.ts";
import { problemOf } from "./cached-value.ts";

/** Computes the answer to one kind of query. */
export interface QueryHandler {
  /**
   * Returns a cache key that changes whenever the answer may have changed. Undefined while
   * disconnected, so that subscriptions keep their last answer.
   */
  stamp(ask: never): string | undefined;
  /** Returns undefined if no answer is available yet. */
  answer(ask: never): unknown;
}

interface Subscription {
  readonly name: QueryName;
  readonly ask: unknown;
  /** The stamp of the last computation. An empty string forces a refresh. */
  stamp: string | undefined;
  isBusy: boolean;
  /**
   * The last outcome. `silence`: a refresh went unanswered and the page still has the old answer.
   */
  last: "nothing" | "answer" | "silence" | "problem";
}

/** Throttles refreshes: the pause before one is this multiple of the previous one's duration. */
const THROTTLE_FACTOR = 4;
const SHORTEST_PAUSE_MS = 30;
/** Delay before retrying a query whose service was unreachable. */
const RETRY_MS = 700;

/** The page's open queries. Each is recomputed when its inputs change. */
export class Subscriptions {
  readonly #open = new Map<number, Subscription>();
  readonly #handlers: Readonly<Record<QueryName, QueryHandler>>;
  readonly #send: (message: FromWorker) => void;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #tookMs = 0;

  constructor(
    answerers: Readonly<Record<QueryName, QueryHandler>>,
    send: (message: FromWorker) => void,
  ) {
    this.#handlers = answerers;
    this.#send = send;
  }

  open(id: number, name: QueryName, ask: unknown): void {
    const subscription: Subscription = {
      name,
      ask,
      stamp: "",
      isBusy: false,
      last: "nothing",
    };
    this.#open.set(id, subscription);
    void this.#refresh(id, subscription);
  }

  close(id: number): void {
    this.#open.delete(id);
  }

  /** Schedules one batched refresh of all subscriptions whose inputs have changed. */
  changed(): void {
    if (this.#timer !== undefined) return;
    const pauseMs = Math.max(SHORTEST_PAUSE_MS, this.#tookMs * THROTTLE_FACTOR);
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      const began = performance.now();
      for (const [id, subscription] of this.#open) void this.#refresh(id, subscription);
      this.#tookMs = performance.now() - began;
    }, pauseMs);
  }

  async #refresh(id: number, subscription: Subscription): Promise<void> {
    const answerer = this.#handlers[subscription.name];
    if (subscription.isBusy) return;
    // The cast is safe because the page sends the parameter type that matches the name.
    const ask = subscription.ask as never;
    const stamp = answerer.stamp(ask);
    const hasAnswer = subscription.last === "answer" || subscription.last === "silence";
    if (stamp === subscription.stamp || (stamp === undefined && hasAnswer)) return;
    subscription.stamp = stamp;
    subscription.isBusy = true;
    let message: FromWorker | undefined;
    try {
      const given = answerer.answer(ask);
      const answer = given instanceof Promise ? await given : given;
      if (answer !== undefined) {
        message = { id, answer };
        subscription.last = "answer";
      }
    } catch (error) {
      message = this.#handleFailure(id, subscription, problemOf(error));
    }
    subscription.isBusy = false;
    if (this.#open.get(id) !== subscription) return;
    if (message !== undefined) this.#send(message);
    if (answerer.stamp(ask) !== stamp) this.changed();
  }

  /**
   * Returns the message to send for a failure. The first "unreachable" failure after an answer is
   * suppressed, so that a brief outage does not blank the page.
   */
  #handleFailure(id: number, subscription: Subscription, problem: Problem): FromWorker | undefined {
    const isUnavailable = problem.kind === "unavailable";
    if (isUnavailable) {
      setTimeout(() => {
        subscription.stamp = "";
        if (this.#open.get(id) === subscription) void this.#refresh(id, subscription);
      }, RETRY_MS);
    }
    const isFirst = isUnavailable && subscription.last === "answer";
    subscription.last = isFirst ? "silence" : "problem";
    return isFirst ? undefined : { id, problem };
  }
}
