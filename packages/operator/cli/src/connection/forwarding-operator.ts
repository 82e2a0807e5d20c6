import type { CallOptions, Operator } from "@ringwall/client";
import type {
  CallName,
  CallRequestInit,
  CallResponse,
  WatchFrame,
  WatchName,
} from "@ringwall/wire";

/** Base class for wrappers of an Operator. Forwards every method that a subclass does not override. */
export abstract class ForwardingOperator implements Operator {
  readonly #inner: Operator;

  constructor(inner: Operator) {
    this.#inner = inner;
  }

  nowMs(): number {
    return this.#inner.nowMs();
  }

  call<Name extends CallName>(
    verb: Name,
    body: CallRequestInit<Name>,
    options?: CallOptions,
  ): Promise<CallResponse<Name>> {
    return this.#inner.call(verb, body, options);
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
