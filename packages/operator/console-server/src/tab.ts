import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { messageOf, OperatorError } from "@ringwall/basics";
import { hasFlag } from "@ringwall/keys";
import {
  CALLS,
  type CallName,
  ConsoleFrameSchema,
  type PageCall,
  PageCallKind,
  PageFrameSchema,
  readMessage,
  WatchFrameSchema,
  type WatchName,
} from "@ringwall/wire";
import type { WebSocket } from "ws";
import { mayCall } from "./shared/roles.ts";
import type { UserSession } from "./shared/sessions.ts";
import type { Upstream } from "./upstream.ts";

/** Maximum in-flight calls per tab. At the limit, reading from its socket is paused. */
const MAX_CALLS = 64;
/** Maximum open streams per tab. */
const MAX_STREAMS = 16;
/** Default time to collect responses when a call goes to every service instance. */
const COLLECT_TIMEOUT_MS = 500;
const MAX_TIMEOUT_MS = 120_000;

type Body = MessageInitShape<typeof ConsoleFrameSchema>["body"];

/**
 * Proxies one browser tab's WebSocket to the operator API. Only read-only verbs are allowed, and for
 * a signed-in user only those of their role, until their session ends.
 */
export class Tab {
  /** Undefined on a console without sign-in. */
  readonly session: UserSession | undefined;
  readonly #socket: WebSocket;
  readonly #operator: Upstream;
  readonly #streams = new Map<number, AbortController>();
  #calls = 0;

  constructor(socket: WebSocket, operator: Upstream, session?: UserSession) {
    this.session = session;
    this.#socket = socket;
    this.#operator = operator;
    // An error also closes the socket, so the close handler does the cleanup.
    socket.on("error", () => undefined);
    socket.on("message", (data) => this.#handleMessage(data));
    // A closing socket sends nothing more, not even the responses to calls that are in flight.
    const close = () => socket.close(1008, "the session has ended");
    session?.ended.addEventListener("abort", close);
    socket.on("close", () => {
      session?.ended.removeEventListener("abort", close);
      for (const stream of this.#streams.values()) stream.abort();
    });
  }

  /** Sends a frame to the tab. Resolves once the socket has written it. */
  send(call: number, body: Body): Promise<void> {
    const frame = toBinary(
      ConsoleFrameSchema,
      create(ConsoleFrameSchema, { call, ...(body && { body }) }),
    );
    return new Promise((resolve) => this.#socket.send(frame, () => resolve()));
  }

  #handleMessage(data: unknown): void {
    if (this.session?.ended.aborted) return;
    const frame = data instanceof Buffer ? readMessage(PageFrameSchema, data) : undefined;
    if (frame === undefined) {
      this.#socket.close(1007, "invalid PageFrame");
    } else if (frame.body.case === "cancel") {
      this.#streams.get(frame.call)?.abort();
    } else if (frame.body.case === "begin") {
      void this.#handleCall(frame.call, frame.body.value);
    }
  }

  async #handleCall(call: number, asked: PageCall): Promise<void> {
    try {
      if (asked.kind === PageCallKind.FOLLOW) await this.#follow(call, asked);
      else await this.#request(call, asked);
    } catch (error) {
      const known = error instanceof OperatorError ? error : undefined;
      const [code, hint] = [known?.code ?? "refused", known?.details.hint ?? ""];
      // Counted too, or a tab that never reads could queue failures without limit.
      this.#trackInFlight(1);
      await this.send(call, { case: "failure", value: { code, message: messageOf(error), hint } });
      this.#trackInFlight(-1);
    }
  }

  async #request(call: number, { verb, request, kind, timeoutMs }: PageCall): Promise<void> {
    if (!hasFlag(verb, "console") || isWatch(verb)) throw readOnlyError(verb);
    this.#checkRole(verb);
    this.#checkBus(verb);
    this.#trackInFlight(1);
    try {
      const waitMs = Math.min(timeoutMs, MAX_TIMEOUT_MS);
      if (kind === PageCallKind.ALL) {
        const answers = await this.#operator.askAll(verb, request, waitMs || COLLECT_TIMEOUT_MS);
        await Promise.all(answers.map((value) => this.send(call, { case: "answer", value })));
        await this.send(call, { case: "end", value: true });
      } else {
        const options = waitMs === 0 ? {} : { timeoutMs: waitMs };
        const value = await this.#operator.ask(verb, request, options);
        await this.send(call, { case: "answer", value });
      }
    } finally {
      this.#trackInFlight(-1);
    }
  }

  async #follow(call: number, { verb, request }: PageCall): Promise<void> {
    if (!hasFlag(verb, "console") || !isWatch(verb)) throw readOnlyError(verb);
    this.#checkRole(verb);
    this.#checkBus(verb);
    const schema = CALLS[verb].request;
    const asked = readMessage(schema, request);
    if (asked === undefined)
      throw new OperatorError("invalid", `the request is not a valid ${schema.typeName}`);
    if (this.#streams.size >= MAX_STREAMS || this.#streams.has(call)) {
      throw new OperatorError(
        "refused",
        `a console tab can follow at most ${MAX_STREAMS} streams of live updates`,
      );
    }
    const ending = new AbortController();
    this.#streams.set(call, ending);
    try {
      const request = (inbox: string) => ({ ...asked, inbox });
      const frames = this.#operator.follow(verb, request, ending.signal);
      // Backpressure: pull the next frame, which grants stream credit, only after sending this one.
      for await (const frame of frames) {
        await this.send(call, { case: "answer", value: toBinary(WatchFrameSchema, frame) });
      }
    } finally {
      this.#streams.delete(call);
    }
  }

  #trackInFlight(more: 1 | -1): void {
    this.#calls += more;
    if (this.#calls >= MAX_CALLS) this.#socket.pause();
    else if (this.#socket.isPaused) this.#socket.resume();
  }

  #checkRole(verb: string): void {
    if (this.session === undefined || mayCall(this.session.role, verb)) return;
    throw new OperatorError("denied", `your role may not call ${verb}`, {
      hint: mayCall("observer", verb)
        ? "ask the console's administrator for the observer role"
        : "no role of a shared console may; use the `ringwall` command with an operator's keys",
    });
  }

  /** Fails fast while NATS is disconnected, instead of letting the call time out. */
  #checkBus(verb: string): void {
    if (this.#operator.bus.connected) return;
    throw new OperatorError(
      "transport",
      `${verb}: NATS is unreachable; the console is reconnecting`,
    );
  }
}

function isWatch(verb: CallName): verb is WatchName {
  return verb.endsWith(".watch");
}

function readOnlyError(verb: string): OperatorError {
  return new OperatorError("refused", `the console is read-only and does not allow "${verb}"`, {
    hint: "use the `ringwall` command for changes",
  });
}
