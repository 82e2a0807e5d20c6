/** A gateway that can hear agents sends a batch at least every 10 s. */
const MAX_GAP_MS = 25_000;

/** Tracks for how long some gateway has been able to hear agents. */
export class GatewayContact {
  #sinceMs = 0;
  #lastMs = Number.NEGATIVE_INFINITY;

  hear(nowMs: number): void {
    if (nowMs - this.#lastMs > MAX_GAP_MS) this.#sinceMs = nowMs;
    this.#lastMs = nowMs;
  }

  /** True if agents have had this long to connect. */
  hasLasted(forMs: number, nowMs: number): boolean {
    return nowMs - this.#lastMs <= MAX_GAP_MS && nowMs - this.#sinceMs >= forMs;
  }
}
