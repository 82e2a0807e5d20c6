import type { CallOptions, Operator } from "@ringwall/client";
import type { CallName, CallRequestInit, CallResponse } from "@ringwall/wire";
import { ForwardingOperator } from "./forwarding-operator.ts";

const NOTICE = "sample data: these flows were made up for the example, not observed";

/** Wraps an Operator to print a notice, once, when a response is based on sample flows. */
export class SampleNoticeOperator extends ForwardingOperator {
  #note: ((text: string) => void) | undefined;

  constructor(inner: Operator, note: (text: string) => void) {
    super(inner);
    this.#note = note;
  }

  override async call<Name extends CallName>(
    verb: Name,
    body: CallRequestInit<Name>,
    options?: CallOptions,
  ): Promise<CallResponse<Name>> {
    const answer = await super.call(verb, body, options);
    if (verb.startsWith("flow.") && "sample" in answer && answer.sample === true) {
      this.#note?.(NOTICE);
      this.#note = undefined;
    }
    return answer;
  }
}
