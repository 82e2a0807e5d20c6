import {
  createInbox,
  type Msg,
  type NatsConnection,
  NoRespondersError,
  type PermissionViolationError,
  type PublishOptions,
  type Subscription,
  TimeoutError,
} from "@nats-io/nats-core";
import { StallTracker } from "@ringwall/actor";

/** Timeout for a stream's acknowledgement. */
export const ACK_TIMEOUT_MS = 5000;
const CHECK_INTERVAL_MS = 1000;

interface PendingAck {
  readonly subject: string;
  readonly untilMs: number;
  readonly resolve: (answer: Msg) => void;
  readonly reject: (error: Error) => void;
}

/**
 * Publishes messages to streams and waits for their acknowledgements. Replaces the NATS client's
 * `request`, which takes 2.5 times the CPU time and would dominate the cost of an append: it
 * creates a timer per request, and an unused Error per answer. Here all requests have the same
 * timeout, so one timer serves them all.
 */
export class Acknowledgements {
  readonly #nc: NatsConnection;
  readonly #inbox: string;
  /** Outstanding publishes by the last token of their reply subject, oldest first. */
  readonly #waiting = new Map<string, PendingAck>();
  /** After a stall, timers run before the socket is read, where the answers may be waiting. */
  readonly #stalls = new StallTracker(CHECK_INTERVAL_MS);
  #subscription: Subscription | undefined;
  #sent = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(nc: NatsConnection, inboxPrefix: string) {
    this.#nc = nc;
    this.#inbox = createInbox(inboxPrefix);
  }

  /**
   * Publishes a message and returns the stream's answer. Rejects with TimeoutError,
   * NoRespondersError or PermissionViolationError, or when the connection is lost.
   */
  publish(subject: string, payload: Uint8Array, options: PublishOptions): Promise<Msg> {
    this.#listen();
    this.#sent += 1;
    const token = this.#sent.toString(36);
    this.#nc.publish(subject, payload, { ...options, reply: `${this.#inbox}.${token}` });
    return new Promise((resolve, reject) => {
      const untilMs = this.#stalls.runningMs(performance.now()) + ACK_TIMEOUT_MS;
      this.#waiting.set(token, { subject, untilMs, resolve, reject });
      this.#timer ??= this.#expireIn(ACK_TIMEOUT_MS);
    });
  }

  /** Rejects the outstanding publishes to a subject that the server has denied. */
  rejectDenied(error: PermissionViolationError): void {
    if (error.operation !== "publish") return;
    this.#reject(({ subject }) => subject === error.subject, error);
  }

  /** Rejects all outstanding publishes, because the connection was lost. */
  rejectAll(): void {
    this.#reject(() => true, new Error("the NATS connection was lost before the answer"));
  }

  #listen(): void {
    if (this.#subscription !== undefined && !this.#subscription.isClosed()) return;
    this.#subscription = this.#nc.subscribe(`${this.#inbox}.*`, {
      callback: (error, answer) => {
        if (error !== null) {
          this.#reject(() => true, error);
          return;
        }
        const token = answer.subject.slice(this.#inbox.length + 1);
        const waiting = this.#waiting.get(token);
        if (waiting === undefined) return;
        this.#waiting.delete(token);
        if (this.#waiting.size === 0) {
          clearTimeout(this.#timer);
          this.#timer = undefined;
        }
        if (answer.data.length === 0 && answer.headers?.code === 503) {
          waiting.reject(new NoRespondersError(waiting.subject));
        } else {
          waiting.resolve(answer);
        }
      },
    });
  }

  #reject(which: (waiting: PendingAck) => boolean, error: Error): void {
    for (const [token, waiting] of this.#waiting) {
      if (which(waiting)) {
        this.#waiting.delete(token);
        waiting.reject(error);
      }
    }
  }

  #expire(): void {
    const nowMs = this.#stalls.runningMs(performance.now());
    this.#reject(({ untilMs }) => untilMs <= nowMs, new TimeoutError());
    const [next] = this.#waiting.values();
    this.#timer = next && this.#expireIn(Math.max(1, next.untilMs - nowMs));
  }

  #expireIn(delayMs: number): NodeJS.Timeout {
    this.#stalls.tick(performance.now());
    return setTimeout(
      () => this.#expire(),
      Math.min(Math.ceil(delayMs), CHECK_INTERVAL_MS),
    ).unref();
  }
}
