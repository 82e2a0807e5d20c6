import { OperatorError } from "@ringwall/basics";
import type { CallOptions, Operator } from "@ringwall/client";
import type { CallName, CallRequestInit, CallResponse } from "@ringwall/wire";
import { ForwardingOperator } from "./forwarding-operator.ts";
import { interruptedError, stopIfInterrupted } from "./interruption.ts";
import { isWrite } from "./release-guard.ts";

/** How long to wait after Ctrl-C for the response to an in-flight write. */
const WRITE_GRACE_MS = 5_000;

/**
 * Wraps an Operator to handle Ctrl-C: no new call starts, and reads fail immediately. An in-flight
 * write is awaited, because only its response shows whether it took effect.
 */
export class InterruptibleOperator extends ForwardingOperator {
  readonly #interrupted: AbortSignal;
  readonly #note: (text: string) => void;
  readonly #stopped: Promise<void>;
  #completedWrites = 0;
  #hasNotified = false;

  constructor(inner: Operator, interrupted: AbortSignal, note: (text: string) => void) {
    super(inner);
    this.#interrupted = interrupted;
    this.#note = note;
    this.#stopped = new Promise((resolve) => {
      if (interrupted.aborted) resolve();
      else interrupted.addEventListener("abort", () => resolve(), { once: true });
    });
  }

  override async call<Name extends CallName>(
    verb: Name,
    body: CallRequestInit<Name>,
    options?: CallOptions,
  ): Promise<CallResponse<Name>> {
    const isChange = isWrite(verb, body);
    if (isChange) await stopIfInterrupted(this.#interrupted, this.#completedWrites);
    if (this.#interrupted.aborted) throw interruptedError(this.#completedWrites);
    const answer = super.call(verb, body, options);
    if (!isChange) return this.#raceInterrupt(answer);
    const answered = await this.#awaitWrite(verb, answer);
    if (tookEffect(answered)) this.#completedWrites += 1;
    return answered;
  }

  override callAll<Name extends CallName>(
    verb: Name,
    body: CallRequestInit<Name>,
    waitMs: number,
  ): Promise<CallResponse<Name>[]> {
    return this.#raceInterrupt(super.callAll(verb, body, waitMs));
  }

  #raceInterrupt<Answer>(answer: Promise<Answer>): Promise<Answer> {
    const stopped = this.#stopped.then(() => {
      throw interruptedError(this.#completedWrites);
    });
    return Promise.race([answer, stopped]);
  }

  /** Awaits the response to a write. After Ctrl-C, gives up after `WRITE_GRACE_MS`. */
  async #awaitWrite<Answer>(verb: string, answer: Promise<Answer>): Promise<Answer> {
    let timer: NodeJS.Timeout | undefined;
    let expect = () => {};
    const tooLate = new Promise<never>((_resolve, reject) => {
      expect = () => {
        this.#notifyOnce("interrupted after the change was sent; waiting for its answer");
        timer = setTimeout(() => reject(unansweredError(verb)), WRITE_GRACE_MS);
      };
    });
    this.#interrupted.addEventListener("abort", expect, { once: true });
    try {
      return await Promise.race([answer, tooLate]);
    } catch (error) {
      const isSilence = error instanceof OperatorError && error.code === "transport";
      throw isSilence && this.#interrupted.aborted ? unansweredError(verb) : error;
    } finally {
      clearTimeout(timer);
      this.#interrupted.removeEventListener("abort", expect);
    }
  }

  #notifyOnce(text: string): void {
    if (!this.#hasNotified) this.#note(text);
    this.#hasNotified = true;
  }
}

function unansweredError(verb: string): OperatorError {
  const where = verb.startsWith("config.") ? "ringwall history" : "ringwall get workloads";
  return new OperatorError(
    "interrupted",
    `interrupted: ${verb} was sent but not answered; it may have taken effect`,
    { hint: `\`${where}\` shows the current state`, data: { unanswered: verb } },
  );
}

/** False if the response is an error or a rejection, so the write had no effect. */
function tookEffect(answer: object): boolean {
  if ("error" in answer && answer.error !== undefined) return false;
  const result = "result" in answer ? answer.result : undefined;
  const isRefused =
    typeof result === "object" && result !== null && "case" in result && result.case !== "accepted";
  return !isRefused;
}
