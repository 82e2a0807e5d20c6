import { fromBinary } from "@bufbuild/protobuf";
import type { Effect, Message, Reducer } from "@ringwall/actor";
import type { Names } from "@ringwall/streams";
import { ListStatusResponseSchema, type WorkloadStatus } from "@ringwall/wire";

const INTERVAL_MS = 400;

/** Keeps asking whichever gateway answers for all states, as an open console does. */
export class StatusPoller implements Reducer {
  readonly #names: Names;
  readonly #listed: (rows: readonly WorkloadStatus[]) => void;
  #polls = 0;

  constructor(names: Names, listed: (rows: readonly WorkloadStatus[]) => void) {
    this.#names = names;
    this.#listed = listed;
  }

  step(message: Message): readonly Effect[] {
    if (message.kind === "response")
      this.#listed(fromBinary(ListStatusResponseSchema, message.payload).workloads);
    if (message.kind !== "start" && message.kind !== "timer") return [];
    this.#polls += 1;
    const subject = this.#names.api("status.list");
    const request = {
      tag: `poll.${this.#polls}`,
      subject,
      payload: new Uint8Array(),
      timeoutMs: INTERVAL_MS,
    };
    return [
      { kind: "timer", id: "poll", delayMs: INTERVAL_MS },
      { kind: "fork", effects: [{ kind: "request", ...request }] },
    ];
  }
}
