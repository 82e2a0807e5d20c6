import { attempt, type Delivery, EffectFailed, request, type Task } from "@ringwall/actor";
import type { GatewayContext } from "../context.ts";
import { RateLimit } from "./rate-limit.ts";

const TIMEOUT_MS = 10_000;
/** Rate limit for join requests, per token. */
const REQUESTS_PER_SECOND = 5;
/** Maximum number of concurrent requests to the registrar. */
const OPEN_LIMIT = 256;
/** Maximum size of a join request. A host that runs many workloads lists them all. */
const MAX_REQUEST_BYTES = 128 * 1024;

/**
 * Proxies hosts' join requests to the registrar and relays its answers, without decoding either.
 */
export class JoinProxy {
  readonly #context: GatewayContext;
  #open = 0;
  readonly #rateLimit: RateLimit;

  constructor(context: GatewayContext) {
    this.#context = context;
    this.#rateLimit = new RateLimit(context.tasks, REQUESTS_PER_SECOND);
  }

  /** Subscribes to join requests in the gateways' queue group. */
  start(): void {
    const { tasks, names } = this.#context;
    tasks.listen(names.enrol("*").ask, (delivery) => this.#handleRequest(delivery), "gateway");
  }

  /** Forwards a join request, or drops it if it exceeds a limit. */
  #handleRequest({ subject, payload }: Delivery): void {
    const { tasks, outbox } = this.#context;
    const token = subject.split(".").at(-2) ?? "";
    const isTooMuch = this.#rateLimit.isExceededBy(token);
    if (isTooMuch || this.#open >= OPEN_LIMIT || payload.length > MAX_REQUEST_BYTES) {
      outbox.count("ringwall_joins_total", { result: "dropped" });
    } else {
      tasks.start(this.#forward(token, payload));
    }
  }

  /** Sends no reply if the registrar does not answer. The host then retries. */
  *#forward(token: string, payload: Uint8Array): Task<void> {
    const { names, outbox } = this.#context;
    this.#open += 1;
    const answer = yield* attempt(request(names.internal("agent.join"), payload, TIMEOUT_MS));
    this.#open -= 1;
    const isAnswered = !(answer instanceof EffectFailed);
    outbox.count("ringwall_joins_total", { result: isAnswered ? "answered" : "unanswered" });
    if (isAnswered) {
      outbox.add({ kind: "publish", subject: names.enrol(token).answer, payload: answer });
    }
  }
}
