import { hasDeadlines, msUntilNextEnd } from "@ringwall/rendered";
import type { WorkloadPolicy } from "@ringwall/wire";
import type { GuestState } from "../guests/guest-record.ts";
import type { HostClock } from "./host-clock.ts";

/** A host's clock, and where its time is kept. */
export interface HostTime {
  readonly clock: HostClock;
  /** Stores the clock's time in the background. */
  save(): void;
}

/**
 * Stores the time and reports a wrong clock, but only while one of an agent's policies has a deadline. It has
 * no timer: the agent calls `update` after each step, and the backends end the rules.
 */
export class DeadlineWatch {
  readonly #time: HostTime;
  #host: WorkloadPolicy | undefined;
  #guests: GuestState | undefined;
  #timed: readonly WorkloadPolicy[] = [];
  /** The stored time, and the first deadline after it. */
  #saved: { readonly unixMs: number; readonly nextMs: number } | undefined;
  readonly stop: () => void;

  constructor(time: HostTime) {
    this.#time = time;
    this.stop = time.clock.watch(() => {
      this.#saved = undefined;
    });
  }

  /** Returns the clock's problem, if it matters to these policies. */
  update(host: WorkloadPolicy | undefined, guests: GuestState | undefined): string | undefined {
    if (host !== this.#host || guests !== this.#guests) this.#follow(host, guests);
    const { clock, save } = this.#time;
    clock.check();
    if (this.#timed.length === 0) return undefined;
    const unixMs = clock.knownMs;
    // After a reboot, the stored time keeps an ended rule from coming back.
    if (unixMs !== undefined && unixMs >= (this.#saved?.nextMs ?? 0)) {
      this.#saved = { unixMs, nextMs: this.#nextAfter(unixMs) };
      save();
    }
    return clock.problem;
  }

  #follow(host: WorkloadPolicy | undefined, guests: GuestState | undefined): void {
    [this.#host, this.#guests] = [host, guests];
    const all = Array.from(guests?.guests.values() ?? [], ({ body }) => body.policy);
    this.#timed = [...new Set(host ? [host, ...all] : all)].filter(hasDeadlines);
    if (this.#saved && this.#nextAfter(this.#saved.unixMs) !== this.#saved.nextMs)
      this.#saved = undefined;
  }

  #nextAfter(unixMs: number): number {
    const now = { earliestMs: unixMs, latestMs: unixMs };
    return unixMs + Math.min(...this.#timed.map((policy) => msUntilNextEnd(policy, now)));
  }
}
