import { attempt, type Delivery, EffectFailed, request, type Task } from "@ringwall/actor";
import type { GatewayContext } from "../context.ts";
import { RateLimit } from "./rate-limit.ts";

const TIMEOUT_MS = 10_000;
/** Asks of one token that are passed on within a second. */
const ASKS_PER_SECOND = 5;
/** Asks that wait for the registrar at the same time. */
const OPEN_LIMIT = 256;
/** Largest ask: a host that speaks for many workloads names them all. */
const ASK_BYTES = 128 * 1024;

/** Passes what hosts ask that join to the registrar, and its answers back; it reads neither. */
export class Joins {
  readonly #context: GatewayContext;
  #open = 0;
  readonly #asked: RateLimit;

  constructor(context: GatewayContext) {
    this.#context = context;
    this.#asked = new RateLimit(context.tasks, ASKS_PER_SECOND);
  }

  /** Begins to listen; any gateway passes an ask on. */
  start(): void {
    const { tasks, names } = this.#context;
    tasks.listen(names.enrol("*").ask, (delivery) => this.#ask(delivery), "gateway");
  }

  /** The holder of a token asks. */
  #ask({ subject, payload }: Delivery): void {
    const { tasks, outbox } = this.#context;
    const token = subject.split(".").at(-2) ?? "";
    const isTooMuch = this.#asked.isExceededBy(token);
    if (isTooMuch || this.#open >= OPEN_LIMIT || payload.length > ASK_BYTES) {
      outbox.count("ringwall_joins_total", { result: "dropped" });
    } else {
      tasks.start(this.#pass(token, payload));
    }
  }

  /** Whoever gets no answer asks again. */
  *#pass(token: string, payload: Uint8Array): Task<void> {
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
