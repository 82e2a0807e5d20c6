import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { messageOf, READING_STREAMS, READING_VERBS } from "@ringwall/client";
import {
  CALLS,
  ConsoleFrameSchema,
  type PageCall,
  PageCallKind,
  PageFrameSchema,
  readMessage,
  WatchFrameSchema,
} from "@ringwall/wire";
import type { WebSocket } from "ws";
import type { BusOperator } from "../connection/bus-operator.ts";
import { CliError } from "../errors.ts";

/** Maximum in-flight calls per tab. At the limit, reading from its socket is paused. */
const MOST_CALLS = 64;
/** Maximum open streams per tab. */
const MOST_STREAMS = 16;
/** Default time to collect responses when a call goes to every service instance. */
const ALL_MS = 500;
const LONGEST_MS = 120_000;

type Body = MessageInitShape<typeof ConsoleFrameSchema>["body"];

/** Proxies one browser tab's WebSocket to the operator API. Only read-only verbs are allowed. */
export class Tab {
  readonly #socket: WebSocket;
  readonly #operator: BusOperator;
  readonly #streams = new Map<number, AbortController>();
  #calls = 0;

  constructor(socket: WebSocket, operator: BusOperator) {
    this.#socket = socket;
    this.#operator = operator;
    // An error also closes the socket, so the close handler does the cleanup.
    socket.on("error", () => undefined);
    socket.on("message", (data) => this.#hear(data));
    socket.on("close", () => {
      for (const stream of this.#streams.values()) stream.abort();
    });
  }

  /** Sends a frame to the tab. Resolves once the socket has written it. */
  say(call: number, body: Body): Promise<void> {
    const frame = toBinary(
      ConsoleFrameSchema,
      create(ConsoleFrameSchema, { call, ...(body && { body }) }),
    );
    return new Promise((resolve) => this.#socket.send(frame, () => resolve()));
  }

  #hear(data: unknown): void {
    const frame = data instanceof Buffer ? readMessage(PageFrameSchema, data) : undefined;
    if (frame === undefined) {
      this.#socket.close(1007, "invalid PageFrame");
    } else if (frame.body.case === "cancel") {
      this.#streams.get(frame.call)?.abort();
    } else if (frame.body.case === "begin") {
      void this.#answer(frame.call, frame.body.value);
    }
  }

  async #answer(call: number, asked: PageCall): Promise<void> {
    try {
      if (asked.kind === PageCallKind.FOLLOW) await this.#follow(call, asked);
      else await this.#once(call, asked);
    } catch (error) {
      const known = error instanceof CliError ? error : undefined;
      const [code, hint] = [known?.code ?? "refused", known?.details.hint ?? ""];
      await this.say(call, { case: "failure", value: { code, message: messageOf(error), hint } });
    }
  }

  async #once(call: number, { verb, request, kind, timeoutMs }: PageCall): Promise<void> {
    if (!READING_VERBS.has(verb)) throw notPassed(verb);
    this.#checkBus(verb);
    this.#count(1);
    try {
      const waitMs = Math.min(timeoutMs, LONGEST_MS);
      if (kind === PageCallKind.ALL) {
        const answers = await this.#operator.askAll(verb, request, waitMs || ALL_MS);
        await Promise.all(answers.map((value) => this.say(call, { case: "answer", value })));
        await this.say(call, { case: "end", value: true });
      } else {
        const options = waitMs === 0 ? {} : { timeoutMs: waitMs };
        const value = await this.#operator.ask(verb, request, options);
        await this.say(call, { case: "answer", value });
      }
    } finally {
      this.#count(-1);
    }
  }

  async #follow(call: number, { verb, request }: PageCall): Promise<void> {
    const stream = READING_STREAMS.find((each) => each === verb);
    if (stream === undefined) throw notPassed(verb);
    this.#checkBus(verb);
    const schema = CALLS[stream].request;
    const asked = readMessage(schema, request);
    if (asked === undefined)
      throw new CliError("invalid", `the request is not a valid ${schema.typeName}`);
    if (this.#streams.size >= MOST_STREAMS || this.#streams.has(call)) {
      throw new CliError("refused", `a tab can follow at most ${MOST_STREAMS} streams`);
    }
    const ending = new AbortController();
    this.#streams.set(call, ending);
    try {
      const request = (inbox: string) => ({ ...asked, inbox });
      const frames = this.#operator.follow(stream, request, ending.signal);
      // Backpressure: pull the next frame, which grants stream credit, only after sending this one.
      for await (const frame of frames) {
        await this.say(call, { case: "answer", value: toBinary(WatchFrameSchema, frame) });
      }
    } finally {
      this.#streams.delete(call);
    }
  }

  #count(more: 1 | -1): void {
    this.#calls += more;
    if (this.#calls >= MOST_CALLS) this.#socket.pause();
    else if (this.#socket.isPaused) this.#socket.resume();
  }

  /** Fails fast while NATS is disconnected, instead of letting the call time out. */
  #checkBus(verb: string): void {
    if (this.#operator.bus.connected) return;
    throw new CliError("transport", `${verb}: NATS is unreachable; the console is reconnecting`);
  }
}

function notPassed(verb: string): CliError {
  return new CliError("refused", `the console is read-only and does not allow "${verb}"`, {
    hint: "use the `ringwall` command for changes",
  });
}
