import type { CallOptions, Operator } from "@ringwall/client";
import type {
  CallName,
  CallRequestInit,
  CallResponse,
  WatchFrame,
  WatchName,
} from "@ringwall/wire";

const NOTICE = "sample data: these flows were made up for the example, not observed";

/** Wraps an Operator to print a notice, once, when a response is based on sample flows. */
export class SampleNoticeOperator implements Operator {
  readonly #inner: Operator;
  #note: ((text: string) => void) | undefined;

  constructor(inner: Operator, note: (text: string) => void) {
    this.#inner = inner;
    this.#note = note;
  }

  async call<Name extends CallName>(
    verb: Name,
    body: CallRequestInit<Name>,
    options?: CallOptions,
  ): Promise<CallResponse<Name>> {
    const answer = await this.#inner.call(verb, body, options);
    if (verb.startsWith("flow.") && "sample" in answer && answer.sample === true) {
      this.#note?.(NOTICE);
      this.#note = undefined;
    }
    return answer;
  }

  callAll<Name extends CallName>(
    verb: Name,
    body: CallRequestInit<Name>,
    waitMs: number,
  ): Promise<CallResponse<Name>[]> {
    return this.#inner.callAll(verb, body, waitMs);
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
}
