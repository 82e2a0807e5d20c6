import type { Delivery } from "@ringwall/actor";

/** How long to wait for a gateway to announce a session for a Hello. */
const ANSWER_TIMEOUT_MS = 500;

/** How long after a session's announcement its Hello may still arrive here. */
const LATE_MS = 2000;

/** Maximum number of tracked Hellos. Further ones are dropped, and their agents retry. */
const LIMIT = 65_536;

/**
 * Tracks Hellos that NATS may have routed to a dead gateway. A Hello for which no session is
 * announced in time becomes due, and this gateway answers it.
 */
export class UnansweredHellos {
  readonly #hellos = new Map<string, { readonly hello: Delivery; readonly sinceMs: number }>();

  /** Time of each workload's recent session announcement, oldest first. */
  readonly #taken = new Map<string, number>();

  /** Starts tracking a Hello, unless its session has just been announced. */
  track(workload: string, hello: Delivery, nowMs: number): void {
    if (nowMs - (this.#taken.get(workload) ?? Number.NEGATIVE_INFINITY) < LATE_MS) return;
    // Delete first, so that the map stays ordered by time.
    this.#hellos.delete(workload);
    if (this.#hellos.size < LIMIT) this.#hellos.set(workload, { hello, sinceMs: nowMs });
  }

  /** Records that a gateway has announced a session for the workload. */
  markAnswered(workload: string, nowMs: number): void {
    this.#hellos.delete(workload);
    this.#taken.delete(workload);
    this.#taken.set(workload, nowMs);
  }

  /** Removes and returns the Hellos that no gateway answered in time. */
  takeOverdue(nowMs: number): readonly Delivery[] {
    for (const [workload, sinceMs] of this.#taken) {
      if (nowMs - sinceMs < LATE_MS) break;
      this.#taken.delete(workload);
    }
    const due: Delivery[] = [];
    for (const [workload, { hello, sinceMs }] of this.#hellos) {
      if (nowMs - sinceMs < ANSWER_TIMEOUT_MS) break;
      this.#hellos.delete(workload);
      due.push(hello);
    }
    return due;
  }

  /** Discards all tracked Hellos. */
  clear(): void {
    this.#hellos.clear();
  }
}
