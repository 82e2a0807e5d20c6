import { isMessage } from "@bufbuild/protobuf";
import type { CallOptions } from "@ringwall/client";
import {
  type CallName,
  type CallRequestInit,
  type CallResponse,
  CommitResponseSchema,
} from "@ringwall/wire";
import { ForwardingOperator } from "./forwarding-operator.ts";

/** Wraps an Operator to record when a command commits, which is where `--wait` counts from. */
export class CommitTimer extends ForwardingOperator {
  /** The value of `performance.now()` when the first request that stored a commit was sent. */
  sentAtMs: number | undefined;

  override async call<Name extends CallName>(
    verb: Name,
    body: CallRequestInit<Name>,
    options?: CallOptions,
  ): Promise<CallResponse<Name>> {
    const sentAtMs = performance.now();
    const answer = await super.call(verb, body, options);
    if (isAcceptedChange(answer) && !("dryRun" in body && body.dryRun)) this.sentAtMs ??= sentAtMs;
    return answer;
  }
}

function isAcceptedChange(answer: unknown): boolean {
  if (!isMessage(answer, CommitResponseSchema)) return false;
  return answer.result.case === "accepted" && !answer.result.value.unchanged;
}
