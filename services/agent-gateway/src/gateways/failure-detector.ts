/** A gateway is dead once this many of our own beacons have come back without one from it. */
const MAX_MISSED_BEACONS = 6;

/**
 * How long NATS may still route Hellos to a dead gateway. A frozen process keeps its connection
 * until it has missed two server pings, which are two minutes apart by default.
 */
const STALE_ROUTING_MS = 6 * 60_000;

/**
 * A failure detector for the other gateways. Measures their silence in echoes of this gateway's own
 * beacons, not in time. A gateway that was paused or disconnected receives no echoes either, so it
 * does not declare healthy gateways dead.
 */
export class GatewayFailureDetector {
  readonly #gateway: string;
  readonly #missed = new Map<string, number>();
  /** Dead gateways, with the monotonic time of detection. */
  readonly #gone = new Map<string, number>();

  /** `gateway` is this gateway's instance name. */
  constructor(gateway: string) {
    this.#gateway = gateway;
  }

  /** The other gateways that have not been detected as dead. */
  get peers(): string[] {
    return [...this.#missed.keys()];
  }

  /** Starts monitoring a gateway that has sessions, according to STATUS or to its announcement. */
  monitor(gateway: string): void {
    if (gateway !== this.#gateway && !this.#missed.has(gateway) && !this.#gone.has(gateway)) {
      this.#missed.set(gateway, 0);
    }
  }

  /** Records a beacon. Returns the gateways that are newly detected as dead. */
  recordBeacon(gateway: string, nowMs: number): readonly string[] {
    if (gateway !== this.#gateway) {
      this.#missed.set(gateway, 0);
      this.#gone.delete(gateway);
      return [];
    }
    const gone: string[] = [];
    for (const [other, missed] of this.#missed) {
      if (missed + 1 >= MAX_MISSED_BEACONS) {
        this.#missed.delete(other);
        this.#gone.set(other, nowMs);
        gone.push(other);
      } else {
        this.#missed.set(other, missed + 1);
      }
    }
    return gone;
  }

  /**
   * True if NATS may still route Hellos to a dead gateway and this gateway must answer them. That
   * duty falls to the live gateway whose name sorts first.
   */
  isStandIn(nowMs: number): boolean {
    for (const [gateway, sinceMs] of this.#gone) {
      if (nowMs - sinceMs > STALE_ROUTING_MS) this.#gone.delete(gateway);
    }
    const first = [...this.#missed.keys()].every((other) => other > this.#gateway);
    return this.#gone.size > 0 && first;
  }
}
