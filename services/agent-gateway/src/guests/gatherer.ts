import { pause, type Task } from "@ringwall/actor";
import type { GatewayContext } from "../context.ts";
import { GATHER_MS, MAX_GATHER_MS } from "../limits.ts";
import { ExpectedBatches } from "../logs/expected-batches.ts";
import type { Logs } from "../logs/logs.ts";
import type { HostedGuests } from "./hosted-guests.ts";

/** Interval at which waiting hosts are checked against the time limits. */
const POLL_INTERVAL_MS = 50;

/** A push that waits for more heads. */
interface Wait {
  /** Monotonic time at which the push was first due. */
  readonly sinceMs: number;
  /** One of the partitions whose batch is missing; undefined if the push only waits for a body. */
  readonly partition: number | undefined;
}

/**
 * Holds back a host's push until the gateway has the whole change for that host. A host's guests lie
 * in many partitions, so a wide change arrives in pieces. Each piece would make the host copy the
 * sets and chains that its guests share, which costs far more than the whole change.
 */
export class Gatherer {
  readonly #context: GatewayContext;
  readonly #batches: ExpectedBatches;
  readonly #requeue: (hosted: HostedGuests) => void;
  readonly #waits = new Map<HostedGuests, Wait>();
  #isPolling = false;

  /** `requeue` is called when a host may have stopped waiting. */
  constructor(context: GatewayContext, logs: Logs, requeue: (hosted: HostedGuests) => void) {
    this.#context = context;
    this.#batches = new ExpectedBatches(logs);
    this.#requeue = requeue;
  }

  /** Call after a VERSIONS record was applied to a partition. */
  onVersionRecord(partition: number): void {
    this.#batches.update(partition, this.#context.moment().monotonicMs);
    for (const [hosted, wait] of this.#waits) {
      if (wait.partition === partition) this.#requeue(hosted);
    }
  }

  /** True while the host's next push should wait for more heads. */
  shouldWait(hosted: HostedGuests): boolean {
    const { tasks, moment } = this.#context;
    const nowMs = moment().monotonicMs;
    const sinceMs = this.#waits.get(hosted)?.sinceMs ?? nowMs;
    const hasHeads = hosted.ready.size + hosted.advanced.size > 0;
    const wait = hasHeads ? this.#findWait(hosted, sinceMs, nowMs) : undefined;
    if (wait === undefined) {
      this.#waits.delete(hosted);
      return false;
    }
    this.#waits.set(hosted, wait);
    if (!this.#isPolling) tasks.start(this.#poll());
    return true;
  }

  /** Ends the wait of a host that cannot be sent a push now. */
  forget(hosted: HostedGuests): void {
    this.#waits.delete(hosted);
  }

  #findWait(hosted: HostedGuests, sinceMs: number, nowMs: number): Wait | undefined {
    if (nowMs - sinceMs >= MAX_GATHER_MS) return undefined;
    // Later changes count only at first. Under steady change, one is always incomplete.
    const isEarly = nowMs - sinceMs < GATHER_MS;
    for (const missing of this.#batches.missing(nowMs, isEarly ? nowMs : sinceMs)) {
      for (const partition of missing)
        if (hosted.hasMemberIn(partition)) return { sinceMs, partition };
    }
    return isEarly && hosted.loading.size > 0 ? { sinceMs, partition: undefined } : undefined;
  }

  *#poll(): Task<void> {
    this.#isPolling = true;
    while (this.#waits.size > 0) {
      yield* pause(POLL_INTERVAL_MS);
      for (const hosted of this.#waits.keys()) {
        if (hosted.link.presence.isOpen) this.#requeue(hosted);
        else this.#waits.delete(hosted);
      }
    }
    this.#isPolling = false;
  }
}
