/** The time by which a host ends rules. See ADR 62. */
import type { Clock } from "@ringwall/actor";
import type { DeadlineClock, TimeBounds } from "@ringwall/rendered";

/** Clocks that differ by less agree. */
const TOLERANCE_MS = 5_000;

/** Watchers hear of a jump of this size. */
const JUMP_MS = 500;

/** What an earlier process knew of the time. */
export interface KnownTime {
  /** It is at least this late now. */
  readonly unixMs: number;
  /** False after a reboot, because the host was down for an unknown time. */
  readonly isExact: boolean;
}

/**
 * Bounds the time by two sources: the host's wall clock, and a reference that only the monotonic clock
 * advances. The reference is a gateway's time. Until one is heard, it is what an earlier process knew, or else the
 * wall clock at the start. A step of the wall clock therefore only widens the bounds.
 *
 * Each reference is kept as an origin: the Unix time at which the monotonic clock showed 0.
 */
export class HostClock implements DeadlineClock {
  readonly #clock: Pick<Clock, "wallMs" | "monotonicMs">;
  readonly #watchers = new Set<() => void>();
  #originMs: number;
  /** `floor` is a lower bound from before a reboot, which the wall clock has not reached. */
  #source: "floor" | "host" | "gateway";
  /** An earlier origin that a gateway has told, and when. A message that was delayed looks the same. */
  #doubt: { readonly originMs: number; readonly atMs: number } | undefined;
  /** The origins of the bounds that the watchers know. */
  #told: TimeBounds;

  constructor(clock: Pick<Clock, "wallMs" | "monotonicMs">, known?: KnownTime) {
    this.#clock = clock;
    this.#originMs = (known?.unixMs ?? clock.wallMs()) - clock.monotonicMs();
    this.#source = known?.isExact === false ? "floor" : "host";
    this.#told = this.#origins();
  }

  read(): TimeBounds {
    const [{ earliestMs, latestMs }, nowMs] = [this.#origins(), this.#clock.monotonicMs()];
    return { earliestMs: earliestMs + nowMs, latestMs: latestMs + nowMs };
  }

  watch(changed: () => void): () => void {
    this.#watchers.add(changed);
    return () => this.#watchers.delete(changed);
  }

  /** The time to store for the next process. Undefined while the host does not know it. */
  get knownMs(): number | undefined {
    return this.#source === "floor" ? undefined : this.#originMs + this.#clock.monotonicMs();
  }

  /** Why the host's clock cannot be trusted, if so. */
  get problem(): string | undefined {
    if (this.#source === "floor")
      return "it shows a time before this host's last shutdown, so allow rules that expire are off";
    const aheadMs = this.#wallOriginMs() - this.#originMs;
    if (Math.abs(aheadMs) <= TOLERANCE_MS) return undefined;
    // Two digits are enough, and keep the text the same while the clocks drift.
    const by = `${Number((Math.abs(aheadMs) / 1000).toPrecision(2))} s`;
    return aheadMs > 0
      ? `it is ${by} ahead of the control plane's, so allow rules end that much too early`
      : `it is ${by} behind the control plane's, so deny rules can end that much too late`;
  }

  /** Takes the time in a gateway's message. */
  hear(unixMs: number): void {
    const atMs = this.#clock.monotonicMs();
    const originMs = unixMs - atMs;
    const doubt = this.#doubt;
    const isRepeated = doubt !== undefined && Math.abs(doubt.originMs - originMs) <= JUMP_MS;
    const isConfirmed = isRepeated && atMs - doubt.atMs >= TOLERANCE_MS;
    if (this.#source !== "gateway" || originMs > this.#originMs || isConfirmed) {
      this.#originMs = originMs;
      this.#source = "gateway";
    }
    if (originMs >= this.#originMs - JUMP_MS) this.#doubt = undefined;
    else if (!isRepeated) this.#doubt = { originMs, atMs };
    this.check();
  }

  /** Tells the watchers if the bounds have jumped. Nothing else notices a step of the wall clock. */
  check(): void {
    const [told, now] = [this.#told, this.#origins()];
    const isNear = (a: number, b: number) => a === b || Math.abs(a - b) <= JUMP_MS;
    if (isNear(told.earliestMs, now.earliestMs) && isNear(told.latestMs, now.latestMs)) return;
    this.#told = now;
    for (const changed of this.#watchers) changed();
  }

  #origins(): TimeBounds {
    const wallMs = this.#wallOriginMs();
    if (this.#source === "floor") {
      if (wallMs < this.#originMs - TOLERANCE_MS)
        return { earliestMs: wallMs, latestMs: Number.POSITIVE_INFINITY };
      this.#originMs = Math.max(wallMs, this.#originMs);
      this.#source = "host";
    }
    const originMs = this.#originMs;
    return { earliestMs: Math.min(wallMs, originMs), latestMs: Math.max(wallMs, originMs) };
  }

  #wallOriginMs(): number {
    return this.#clock.wallMs() - this.#clock.monotonicMs();
  }
}
