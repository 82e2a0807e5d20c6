import { messageOf, OperatorError } from "@ringwall/basics";
import {
  answerOf,
  type CallName,
  type CallRequestInit,
  type CallResponse,
  requestBytes,
  type WatchFrame,
  type WatchName,
} from "@ringwall/wire";
import type { CallOptions, Operator } from "./operator.ts";

/** Base class that implements Operator's typed calls on top of a transport of raw bytes. */
export abstract class ByteOperator implements Operator {
  abstract nowMs(): number;

  /** Like `call`, but with an encoded request and response. Proxies use it directly. */
  abstract ask(verb: string, request: Uint8Array, options?: CallOptions): Promise<Uint8Array>;

  /** Like `callAll`, but with an encoded request and responses. */
  abstract askAll(verb: string, request: Uint8Array, waitMs: number): Promise<Uint8Array[]>;

  abstract follow<Name extends WatchName>(
    verb: Name,
    body: (inbox: string) => CallRequestInit<Name>,
    signal: AbortSignal,
  ): AsyncGenerator<WatchFrame, void, void>;

  abstract [Symbol.asyncDispose](): Promise<void>;

  async call<Name extends CallName>(
    verb: Name,
    body: CallRequestInit<Name>,
    options: CallOptions = {},
  ): Promise<CallResponse<Name>> {
    const payload = withCodecErrors(verb, () => requestBytes(verb, body));
    const answer = await this.ask(verb, payload, options);
    return withCodecErrors(verb, () => answerOf(verb, answer));
  }

  async callAll<Name extends CallName>(
    verb: Name,
    body: CallRequestInit<Name>,
    waitMs: number,
  ): Promise<CallResponse<Name>[]> {
    const payload = withCodecErrors(verb, () => requestBytes(verb, body));
    const answers = await this.askAll(verb, payload, waitMs);
    return withCodecErrors(verb, () => answers.map((answer) => answerOf(verb, answer)));
  }
}

function withCodecErrors<Value>(verb: string, work: () => Value): Value {
  try {
    return work();
  } catch (error) {
    throw new OperatorError("transport", `${verb}: ${messageOf(error)}`, {
      hint: "the CLI and the services may differ in version: see `ringwall doctor`",
    });
  }
}
