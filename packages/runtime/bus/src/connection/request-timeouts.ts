import { type Msg, type NatsConnection, TimeoutError } from "@nats-io/nats-core";

/** A timer that fires this late shows that the process was stalled. */
const STALL_MS = 250;
/** How much longer a request waits after each stall, and after all of them together. */
const EXTENSION_MS = 1000;
const MAX_EXTENSION_MS = 120_000;
/** The NATS client's default. */
const DEFAULT_TIMEOUT_MS = 1000;

/**
 * Keeps a connection's requests, including those to the JetStream API, from timing out because of this
 * process's own stall. After a stall, Node runs the timers before it reads the socket, where the answer
 * may be waiting. A process that is short of CPU would otherwise discard its answers and ask again.
 */
export function extendTimeoutsByStalls(nc: NatsConnection): void {
  const request = nc.request.bind(nc);
  nc.request = (subject, payload, options) => {
    const timeoutMs = options?.timeout || DEFAULT_TIMEOUT_MS;
    const answer = request(subject, payload, { ...options, timeout: timeoutMs + MAX_EXTENSION_MS });
    return new Promise<Msg>((resolve, reject) => {
      const expireIn = (delayMs: number): NodeJS.Timeout => {
        const dueMs = performance.now() + delayMs;
        return setTimeout(() => {
          if (performance.now() - dueMs > STALL_MS) timer = expireIn(EXTENSION_MS);
          else reject(new TimeoutError());
        }, delayMs);
      };
      let timer = expireIn(timeoutMs);
      answer.then(resolve, reject).finally(() => clearTimeout(timer));
    });
  };
}
