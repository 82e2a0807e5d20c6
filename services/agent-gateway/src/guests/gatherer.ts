import { pause, type Task } from "@ringwall/actor";
import type { Inputs } from "@ringwall/wire";
import type { BodyCache } from "../content/body-cache.ts";
import { objectsOf } from "../content/body-objects.ts";
import type { GatewayContext } from "../context.ts";
import {
  BODY_GATHER_MS,
  GATHER_MS,
  GUESTS_PER_PUSH,
  MAX_GATHER_MS,
  MAX_STARTING_GATHER_MS,
} from "../limits.ts";
import { ExpectedBatches } from "../logs/expected-batches.ts";
import type { Logs } from "../logs/logs.ts";
import type { Guest } from "../session/session.ts";
import { hasRecord } from "./guest-decision.ts";
import type { HostedGuests } from "./hosted-guests.ts";

/** Interval at which incomplete changes age, and waiting hosts are checked again. */
const POLL_INTERVAL_MS = 50;

/** A push that waits for more heads. */
interface Wait {
  /** Monotonic time at which the push was first due. */
  readonly sinceMs: number;
  /** One of the partitions whose batch is missing; undefined if the push only waits for a body. */
  readonly partition: number | undefined;
  /** For how long the gateway has been able to read since the push began to wait for bodies only. */
  bodyWaitMs: number;
}

/**
 * Holds back a host's push until the gateway has the whole change for that host. A host's guests lie
 * in many partitions, so a wide change arrives in pieces. Each piece would make the host copy the
 * sets and chains that its guests share, which costs far more than the whole change.
 */
export class Gatherer {
  readonly #context: GatewayContext;
  readonly #logs: Logs;
  readonly #bodies: BodyCache;
  readonly #batches: ExpectedBatches;
  readonly #requeue: (hosted: HostedGuests) => void;
  readonly #waits = new Map<HostedGuests, Wait>();
  /** How long each host's next push may wait, where that is less than `MAX_GATHER_MS`. */
  readonly #limitsMs = new WeakMap<HostedGuests, number>();
  #isPolling = false;

  /** `requeue` is called when a host may have stopped waiting. */
  constructor(
    context: GatewayContext,
    logs: Logs,
    bodies: BodyCache,
    requeue: (hosted: HostedGuests) => void,
  ) {
    this.#context = context;
    this.#logs = logs;
    this.#bodies = bodies;
    this.#batches = new ExpectedBatches(logs);
    this.#requeue = requeue;
  }

  /** Call after a VERSIONS record was applied to a partition. */
  onVersionRecord(partition: number): void {
    this.#batches.update(partition, this.#context.moment().monotonicMs);
    for (const [hosted, wait] of this.#waits) {
      if (wait.partition === partition) this.#requeue(hosted);
    }
    if (!this.#isPolling && !this.#batches.isEmpty) this.#context.tasks.start(this.#poll());
  }

  /** Call when a partition has new wide sets, which may have come without a record in VERSIONS. */
  onWideSets(partition: number, inputs: Inputs): void {
    this.#batches.expectWideSets(inputs, this.#context.moment().monotonicMs);
    this.onVersionRecord(partition);
  }

  /** Call when a guest may have a new head for its host's next push. A quarantine waits for nothing. */
  noteGuest(hosted: HostedGuests, guest: Guest): void {
    if (!hosted.advanced.has(guest) && !hosted.ready.has(guest)) return;
    if (this.#hasNewQuarantine(guest)) this.#limitsMs.set(hosted, 0);
    else if (!this.#limitsMs.has(hosted) && !hasRecord(guest, this.#logs))
      this.#limitsMs.set(hosted, MAX_STARTING_GATHER_MS);
  }

  /** True while the host's next push should wait for more heads. */
  shouldWait(hosted: HostedGuests): boolean {
    const { tasks, moment } = this.#context;
    const nowMs = moment().monotonicMs;
    const sinceMs = this.#waits.get(hosted)?.sinceMs ?? nowMs;
    const heads = hosted.ready.size + hosted.advanced.size;
    const wait = heads > 0 ? this.#findWait(hosted, sinceMs, nowMs) : undefined;
    if (wait === undefined) {
      this.#waits.delete(hosted);
      if (heads <= GUESTS_PER_PUSH) this.#limitsMs.delete(hosted);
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

  /** A guest without a policy is closed already, so it gains nothing from a standing quarantine. */
  #hasNewQuarantine({ agent, placement, sync }: Guest): boolean {
    const digest = this.#logs.partition(agent.partition).heads.get(agent.workload)?.digest;
    const body = digest && sync.has.version > 0 ? this.#bodies.get(digest) : undefined;
    const quarantines = body === undefined ? "" : objectsOf(body).quarantines;
    return quarantines !== "" && quarantines !== placement.onHost?.quarantines;
  }

  #findWait(hosted: HostedGuests, sinceMs: number, nowMs: number): Wait | undefined {
    if (nowMs - sinceMs >= (this.#limitsMs.get(hosted) ?? MAX_GATHER_MS)) return undefined;
    // Later changes count only at first. Under steady change, one is always incomplete.
    const isEarly = nowMs - sinceMs < GATHER_MS;
    const untilMs = isEarly ? nowMs : sinceMs;
    const partition = this.#batches.find(untilMs, (each) => hosted.hasMemberIn(each));
    const bodyWaitMs = this.#waits.get(hosted)?.bodyWaitMs ?? 0;
    const awaitsBody = hosted.loading.size > 0 && bodyWaitMs < BODY_GATHER_MS;
    return partition !== undefined || awaitsBody ? { sinceMs, partition, bodyWaitMs } : undefined;
  }

  *#poll(): Task<void> {
    this.#isPolling = true;
    while (this.#waits.size > 0 || !this.#batches.isEmpty) {
      yield* pause(POLL_INTERVAL_MS);
      this.#batches.age(POLL_INTERVAL_MS);
      for (const [hosted, wait] of this.#waits) {
        if (wait.partition === undefined) wait.bodyWaitMs += POLL_INTERVAL_MS;
        if (hosted.link.presence.isOpen) this.#requeue(hosted);
        else this.#waits.delete(hosted);
      }
    }
    this.#isPolling = false;
  }
}
