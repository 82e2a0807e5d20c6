import { Backoff } from "@ringwall/basics";

/** A refused or unanswered attempt costs the server nothing, so the next one follows soon. */
const SHORT_PAUSE_MS = { least: 100, most: 500 };
/** The longest pause after a login has timed out. It doubles with each such login. */
const LONG_PAUSE_MS = { first: 5000, most: 20_000 };
/** The default timeout then becomes 20 s, which Ringwall's servers allow for TLS and the login. */
const PATIENT_FACTOR = 4;

/** When to make the next attempt to connect, and how long it may take. */
export interface NextAttempt {
  readonly pauseMs: number;
  readonly timeoutMs: number;
}

/**
 * Paces the attempts of one connection. A server that accepts connections but does not complete their
 * logins in time is overloaded, usually by a whole fleet that connects at once. If all clients retried
 * immediately, it would only work on handshakes that are abandoned again. So they spread out, and wait
 * longer for its answer.
 */
export class ConnectRetry {
  readonly #timeoutMs: number;
  readonly #longPause = new Backoff(LONG_PAUSE_MS.first, LONG_PAUSE_MS.most);

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  next(hasLoginTimedOut: boolean): NextAttempt {
    const { least } = SHORT_PAUSE_MS;
    const most = hasLoginTimedOut ? this.#longPause.nextMs() : SHORT_PAUSE_MS.most;
    return {
      pauseMs: least + Math.random() * (most - least),
      timeoutMs: this.#timeoutMs * (hasLoginTimedOut ? PATIENT_FACTOR : 1),
    };
  }

  /** Call after a successful login. */
  reset(): void {
    this.#longPause.reset();
  }
}
