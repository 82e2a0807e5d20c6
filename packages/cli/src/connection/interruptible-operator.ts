import { type CallOptions, type Operator, READING_VERBS } from "@ringwall/client";
import type {
  CallName,
  CallRequestInit,
  CallResponse,
  WatchFrame,
  WatchName,
} from "@ringwall/wire";
import { CliError } from "../errors.ts";
import { interruptedError, stopIfInterrupted } from "./interruption.ts";

/** API verbs that leave the live state unchanged. Every other verb counts as a write. */
const HARMLESS: ReadonlySet<string> = new Set([...READING_VERBS, "audit.list", "config.blob"]);

/** How long to wait after Ctrl-C for the response to an in-flight write. */
const ANSWER_MS = 5_000;

/**
 * Wraps an Operator to handle Ctrl-C: no new call starts, and reads fail immediately. An in-flight
 * write is awaited, because only its response shows whether it took effect.
 */
export class InterruptibleOperator implements Operator {
  readonly #inner: Operator;
  readonly #interrupted: AbortSignal;
  readonly #note: (text: string) => void;
  readonly #stopped: Promise<void>;
  #done = 0;
  #isSaid = false;

  constructor(inner: Operator, interrupted: AbortSignal, note: (text: string) => void) {
    this.#inner = inner;
    this.#interrupted = interrupted;
    this.#note = note;
    this.#stopped = new Promise((resolve) => {
      if (interrupted.aborted) resolve();
      else interrupted.addEventListener("abort", () => resolve(), { once: true });
    });
  }

  async call<Name extends CallName>(
    verb: Name,
    body: CallRequestInit<Name>,
    options?: CallOptions,
  ): Promise<CallResponse<Name>> {
    const isChange = !HARMLESS.has(verb) && !("dryRun" in body && body.dryRun === true);
    if (isChange) await stopIfInterrupted(this.#interrupted, this.#done);
    if (this.#interrupted.aborted) throw interruptedError(this.#done);
    const answer = this.#inner.call(verb, body, options);
    if (!isChange) return this.#unlessStopped(answer);
    const answered = await this.#answerOf(verb, answer);
    if (isDone(answered)) this.#done += 1;
    return answered;
  }

  callAll<Name extends CallName>(
    verb: Name,
    body: CallRequestInit<Name>,
    waitMs: number,
  ): Promise<CallResponse<Name>[]> {
    return this.#unlessStopped(this.#inner.callAll(verb, body, waitMs));
  }

  follow<Name extends WatchName>(
    verb: Name,
    body: (inbox: string) => CallRequestInit<Name>,
    signal: AbortSignal,
  ): AsyncGenerator<WatchFrame, void, void> {
    return this.#inner.follow(verb, body, signal);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#inner[Symbol.asyncDispose]();
  }

  #unlessStopped<Answer>(answer: Promise<Answer>): Promise<Answer> {
    const stopped = this.#stopped.then(() => {
      throw interruptedError(this.#done);
    });
    return Promise.race([answer, stopped]);
  }

  /** Awaits the response to a write. After Ctrl-C, gives up after `ANSWER_MS`. */
  async #answerOf<Answer>(verb: string, answer: Promise<Answer>): Promise<Answer> {
    let timer: NodeJS.Timeout | undefined;
    let expect = () => {};
    const tooLate = new Promise<never>((_resolve, reject) => {
      expect = () => {
        this.#sayOnce("interrupted after the change was sent; waiting for its answer");
        timer = setTimeout(() => reject(unansweredError(verb)), ANSWER_MS);
      };
    });
    this.#interrupted.addEventListener("abort", expect, { once: true });
    try {
      return await Promise.race([answer, tooLate]);
    } catch (error) {
      const isSilence = error instanceof CliError && error.code === "transport";
      throw isSilence && this.#interrupted.aborted ? unansweredError(verb) : error;
    } finally {
      clearTimeout(timer);
      this.#interrupted.removeEventListener("abort", expect);
    }
  }

  #sayOnce(text: string): void {
    if (!this.#isSaid) this.#note(text);
    this.#isSaid = true;
  }
}

function unansweredError(verb: string): CliError {
  const where = verb.startsWith("config.") ? "ringwall history" : "ringwall get workloads";
  return new CliError(
    "interrupted",
    `interrupted: ${verb} was sent but not answered; it may have taken effect`,
    { hint: `\`${where}\` shows the current state`, data: { unanswered: verb } },
  );
}

/** False if the response is an error or a rejection, so the write had no effect. */
function isDone(answer: object): boolean {
  if ("error" in answer && answer.error !== undefined) return false;
  const result = "result" in answer ? answer.result : undefined;
  const isRefused =
    typeof result === "object" && result !== null && "case" in result && result.case !== "accepted";
  return !isRefused;
}
