import { pause, type Task } from "@ringwall/actor";
import type { Inputs } from "@ringwall/wire";
import type { BodyCache } from "../content/body-cache.ts";
import { objectsOf } from "../content/body-objects.ts";
import type { GatewayContext } from "../context.ts";
import {
  BODY_GATHER_MS,
  GUESTS_PER_PUSH,
  MAX_GATHER_MS,
  MAX_STARTING_GATHER_MS,
} from "../limits.ts";
import type { Logs } from "../logs/logs.ts";
import type { Guest } from "../session/session.ts";
import { hasRecord } from "./guest-decision.ts";
import type { HostedGuests } from "./hosted-guests.ts";

/** Interval at which waiting hosts are checked again. */
const POLL_INTERVAL_MS = 50;

/** A push that waits for more heads. */
interface Wait {
  /** Monotonic time at which the push was first due. */
  readonly sinceMs: number;
  /** The last complete batch at that time. Later changes do not count, or steady ones would never end the wait. */
  readonly lastBatch: Inputs | undefined;
  /** For how long the gateway has been able to read since the push began to wait for bodies only. */
  bodyWaitMs: number;
}

/**
 * Holds back a host's push until the gateway has the whole change: all records of a large batch, and the
 * bodies of the host's guests. Each piece would make the host copy the sets and chains that its guests
 * share, which costs far more than the whole change.
 */
export class Gatherer {
  readonly #context: GatewayContext;
  readonly #logs: Logs;
  readonly #bodies: BodyCache;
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
    this.#requeue = requeue;
  }

  /** Call when a batch of VERSIONS is complete. */
  onBatch(): void {
    for (const hosted of this.#waits.keys()) this.#requeue(hosted);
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
    const { monotonicMs } = moment();
    const { lastBatch } = this.#logs.versions;
    const wait = this.#waits.get(hosted) ?? { sinceMs: monotonicMs, lastBatch, bodyWaitMs: 0 };
    const heads = hosted.ready.size + hosted.advanced.size;
    if (heads === 0 || !this.#goesOn(hosted, wait, monotonicMs)) {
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
    const digest = this.#logs.versions.heads.get(agent.workload)?.digest;
    const body = digest && sync.has.version > 0 ? this.#bodies.get(digest) : undefined;
    const quarantines = body === undefined ? "" : objectsOf(body).quarantines;
    return quarantines !== "" && quarantines !== placement.onHost?.quarantines;
  }

  #goesOn(hosted: HostedGuests, wait: Wait, nowMs: number): boolean {
    if (nowMs - wait.sinceMs >= (this.#limitsMs.get(hosted) ?? MAX_GATHER_MS)) return false;
    return (
      this.#lacksRecords(wait) || (hosted.loading.size > 0 && wait.bodyWaitMs < BODY_GATHER_MS)
    );
  }

  #lacksRecords({ lastBatch }: Wait): boolean {
    const { versions } = this.#logs;
    return versions.isBatchOpen && versions.lastBatch === lastBatch;
  }

  *#poll(): Task<void> {
    this.#isPolling = true;
    while (this.#waits.size > 0) {
      yield* pause(POLL_INTERVAL_MS);
      for (const [hosted, wait] of this.#waits) {
        if (!this.#lacksRecords(wait)) wait.bodyWaitMs += POLL_INTERVAL_MS;
        if (hosted.link.presence.isOpen) this.#requeue(hosted);
        else this.#waits.delete(hosted);
      }
    }
    this.#isPolling = false;
  }
}
