import { backoffMs } from "@ringwall/basics";

/** The clients of a cut-off server all learn of it at once, and leave within this time. */
const CUT_OFF_SPREAD_MS = 3000;
/** The first move may end on the same server, under another of its names. */
const CUT_OFF_MOVES = 2;
/** The first move comes up to this fraction of the client's patience later. */
const FIRST_SPREAD = 0.3;
/** The range of the pause between two moves grows up to this. */
const MAX_PAUSE_MS = 180_000;

/** A period in which a client has not been served through its server. */
export interface Outage {
  readonly reason: string;
  readonly forMs: number;
  /** How long such a period may last in a healthy cluster. */
  readonly patienceMs: number;
}

/**
 * Decides when a client leaves its NATS server for another. A client cannot tell a bad server from a
 * control plane that is down everywhere, and each move costs a TLS handshake. So all moves are
 * jittered, and the pause between two grows exponentially until the client is served again.
 */
export class FailoverPolicy {
  readonly #random: () => number;
  #jitter: number;
  #moves = 0;
  #movedMs = 0;
  #connectedMs = Number.NEGATIVE_INFINITY;
  #cutOffDueMs: number | undefined;
  /** The moves since the client was last on a server that was not cut off. */
  #cutOffMoves = 0;

  constructor(random: () => number) {
    this.#random = random;
    this.#jitter = random();
  }

  /** Records a reconnect. The new server gets the client's whole patience. */
  onConnected(nowMs: number): void {
    this.#connectedMs = nowMs;
  }

  /** Returns the reason to leave now, if there is one, and counts that as a move. */
  decide(nowMs: number, isCutOff: boolean, outage: Outage | undefined): string | undefined {
    if (outage === undefined || nowMs - outage.forMs > this.#movedMs) this.#moves = 0;
    if (!isCutOff) {
      this.#cutOffDueMs = undefined;
      this.#cutOffMoves = 0;
    } else if (this.#cutOffMoves < CUT_OFF_MOVES) {
      this.#cutOffDueMs ??= nowMs + this.#random() * CUT_OFF_SPREAD_MS;
      if (nowMs < this.#cutOffDueMs) return undefined;
      this.#cutOffDueMs = undefined;
      this.#cutOffMoves += 1;
      return this.#move(nowMs, "it has lost contact with the other servers");
    }
    return outage !== undefined && this.#isDue(nowMs, outage)
      ? this.#move(nowMs, outage.reason)
      : undefined;
  }

  #isDue(nowMs: number, { forMs, patienceMs }: Outage): boolean {
    const hereMs = Math.min(forMs, nowMs - this.#connectedMs);
    if (hereMs < patienceMs * (1 + FIRST_SPREAD * this.#jitter)) return false;
    if (this.#moves === 0) return true;
    const rangeMs = backoffMs(this.#moves, patienceMs, MAX_PAUSE_MS);
    return nowMs - this.#movedMs >= (rangeMs * (1 + this.#jitter)) / 2;
  }

  #move(nowMs: number, reason: string): string {
    this.#moves += 1;
    this.#movedMs = nowMs;
    this.#jitter = this.#random();
    return reason;
  }
}
