import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { OperatorError, type OperatorErrorCode } from "@ringwall/basics";
import {
  type CallRequestInit,
  ConsoleFrameSchema,
  PageCallKind,
  type PageFrame,
  PageFrameSchema,
  requestBytes,
  type WatchFrame,
  WatchFrameSchema,
  type WatchName,
} from "@ringwall/wire";
import { ByteOperator } from "../byte-operator.ts";
import type { CallOptions } from "../operator.ts";
import { ResponseQueue } from "./response-queue.ts";
import { type Link, SocketLink } from "./socket-link.ts";

export type { Link } from "./socket-link.ts";

const REOPEN_MS = 500;

const CODES: ReadonlySet<string> = new Set<OperatorErrorCode>([
  "usage",
  "invalid",
  "transport",
  "denied",
  "refused",
]);

/**
 * The browser's Operator. It reaches the operator API through the console process, over a WebSocket
 * that carries `console.proto` frames. It reconnects until disposed and reports the connection
 * state to `onLink`. While the socket or NATS is down, calls fail with `transport` and streams wait
 * and resubscribe.
 */
export class SocketOperator extends ByteOperator {
  readonly #link: SocketLink;
  readonly #calls = new Map<number, ResponseQueue>();
  #last = 0;

  /** `open` creates the socket. Default: the browser's WebSocket. */
  constructor(
    url: string,
    onLink: (link: Link) => void,
    open: (url: string) => WebSocket = (to) => new WebSocket(to),
  ) {
    super();
    this.#link = new SocketLink({
      url,
      onStateChange: onLink,
      open,
      onMessage: (bytes) => this.#handleFrame(bytes),
      onClose: () => this.#failPendingCalls(),
    });
  }

  override nowMs(): number {
    return Date.now();
  }

  override async ask(
    verb: string,
    request: Uint8Array,
    { timeoutMs = 0 }: CallOptions = {},
  ): Promise<Uint8Array> {
    for await (const answer of this.#begin(verb, request, PageCallKind.ONE, timeoutMs)) {
      return answer;
    }
    throw new OperatorError("transport", `${verb}: the console sent no response`);
  }

  override async askAll(verb: string, request: Uint8Array, waitMs: number): Promise<Uint8Array[]> {
    const answers: Uint8Array[] = [];
    for await (const answer of this.#begin(verb, request, PageCallKind.ALL, waitMs)) {
      answers.push(answer);
    }
    return answers;
  }

  override async *follow<Name extends WatchName>(
    verb: Name,
    body: (inbox: string) => CallRequestInit<Name>,
    signal: AbortSignal,
  ): AsyncGenerator<WatchFrame, void, void> {
    const payload = requestBytes(verb, body(""));
    while (!signal.aborted) {
      try {
        for await (const frame of this.#begin(verb, payload, PageCallKind.FOLLOW, 0, signal)) {
          yield fromBinary(WatchFrameSchema, frame);
        }
      } catch (error) {
        if (!(error instanceof OperatorError) || error.code !== "transport") throw error;
      }
      if (!signal.aborted) await new Promise((resolve) => setTimeout(resolve, REOPEN_MS));
    }
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    this.#link.end();
  }

  /** Starts a call and yields its responses. Abandoning a stream early cancels it on the server. */
  async *#begin(
    verb: string,
    request: Uint8Array,
    kind: PageCallKind,
    timeoutMs: number,
    signal?: AbortSignal,
  ): AsyncGenerator<Uint8Array, void, void> {
    await this.#link.opened();
    this.#last += 1;
    const call = this.#last;
    const answers = new ResponseQueue();
    const stop = () => answers.end();
    signal?.addEventListener("abort", stop, { once: true });
    this.#calls.set(call, answers);
    this.#send(call, { case: "begin", value: { verb, request, kind, timeoutMs } });
    try {
      yield* answers;
    } finally {
      signal?.removeEventListener("abort", stop);
      const isOver = !this.#calls.delete(call);
      if (!isOver && kind === PageCallKind.FOLLOW)
        this.#send(call, { case: "cancel", value: true });
    }
  }

  #send(call: number, body: MessageInitShape<typeof PageFrameSchema>["body"]): void {
    const frame: PageFrame = create(PageFrameSchema, { call, ...(body && { body }) });
    this.#link.send(toBinary(PageFrameSchema, frame));
  }

  #handleFrame(bytes: Uint8Array): void {
    const { call, body } = fromBinary(ConsoleFrameSchema, bytes);
    if (body.case === "link") this.#link.handleStatus(body.value);
    const answers = this.#calls.get(call);
    if (answers === undefined) return;
    if (body.case === "answer") {
      answers.push(body.value);
      return;
    }
    this.#calls.delete(call);
    if (body.case !== "failure") answers.end();
    else {
      const { code, message, hint } = body.value;
      const known = CODES.has(code) ? (code as OperatorErrorCode) : "refused";
      answers.end(new OperatorError(known, message, hint === "" ? {} : { hint }));
    }
  }

  #failPendingCalls(): void {
    const lost = [...this.#calls.values()];
    this.#calls.clear();
    for (const answers of lost) {
      answers.end(new OperatorError("transport", "the connection to the console was lost"));
    }
  }
}
