import { create, type DescMessage, toBinary } from "@bufbuild/protobuf";
import { type Context, type Delivery, EffectFailed, type Task } from "@ringwall/actor";
import { messageOf, reportError } from "@ringwall/basics";
import type { Names } from "@ringwall/streams";
import {
  CALLS,
  type CallName,
  type CallRequest,
  type CallResponseInit,
  readMessage,
} from "@ringwall/wire";
import { ApiFailure } from "./api-failure.ts";

/** Default limit on the requests that tasks handle concurrently. */
const MAX_CONCURRENT_REQUESTS = 256;
/** Maximum size of a response. Stays below the server's default payload limit of 1 MiB. */
const MAX_RESPONSE_BYTES = 1_000_000;

/** Dependencies and options of `Operations`. */
export interface OperationsDeps {
  readonly names: Names;
  readonly context: Context;
  /**
   * The NATS queue group, of which one instance gets each request. Omit it for a plain
   * subscription.
   */
  readonly queue?: string;
  /** The partition to serve, for operations that are served per partition. */
  readonly partition?: number;
  /** If set, serves only these subjects: `api` for operators, or `internal` for services. */
  readonly place?: "api" | "internal";
  /** Maximum number of requests that tasks handle concurrently; more are refused. Default 256. */
  readonly most?: number;
  /** Called for every operation whose task throws. */
  readonly failed?: (operation: string, code: string) => void;
  /** If set, called for each request that cannot be decoded, which then gets no response. */
  readonly unreadable?: () => void;
}

/** A set of request handlers. All of them are served between `open` and `close`. */
export class Operations {
  readonly #deps: OperationsDeps;
  readonly #served: {
    readonly subject: string;
    readonly onMessage: (delivery: Delivery) => void;
  }[] = [];
  #unsubscribes: (() => void)[] = [];
  #inFlight = 0;

  constructor(deps: OperationsDeps) {
    this.#deps = deps;
  }

  /** True between `open` and `close`. */
  get isOpen(): boolean {
    return this.#unsubscribes.length > 0;
  }

  /** Subscribes to the operations' subjects. Idempotent. */
  open(): void {
    const { context, queue } = this.#deps;
    if (!this.isOpen) {
      this.#unsubscribes = this.#served.map(({ subject, onMessage }) =>
        context.listen(subject, onMessage, queue),
      );
    }
  }

  /** Unsubscribes. Requests in progress are still answered. */
  close(): void {
    for (const end of this.#unsubscribes) end();
    this.#unsubscribes = [];
  }

  /**
   * Registers a task as an operation's handler. Call before `open`. The task may throw ApiFailure
   * or EffectFailed.
   */
  add<Name extends CallName>(
    name: Name,
    answer: (request: CallRequest<Name>, delivery: Delivery) => Task<CallResponseInit<Name>>,
  ): void {
    const { context, most = MAX_CONCURRENT_REQUESTS } = this.#deps;
    this.addDirect(name, (request, reply, delivery) => {
      if (this.#inFlight >= most) {
        const message = `too many concurrent requests; the limit is ${most}`;
        reply(failure(name, "unavailable", message));
        return;
      }
      this.#inFlight += 1;
      context.start(answer(request, delivery), (outcome) => {
        this.#inFlight -= 1;
        reply(
          outcome.ok ? outcome.value : failure(name, ...this.#reportError(name, outcome.error)),
        );
      });
    });
  }

  /**
   * Registers a plain callback as an operation's handler. Call before `open`. The callback may call
   * `reply` immediately or later.
   */
  addDirect<Name extends CallName>(
    name: Name,
    onMessage: (
      request: CallRequest<Name>,
      reply: (response: CallResponseInit<Name>) => void,
      delivery: Delivery,
    ) => void,
  ): void {
    const { names, partition, place: only } = this.#deps;
    for (const place of CALLS[name].places) {
      if (only !== undefined && place !== only) continue;
      const subject = names[place](name, partition);
      this.#served.push({
        subject,
        onMessage: (delivery) => this.#handleRequest(name, onMessage, delivery),
      });
    }
  }

  #handleRequest<Name extends CallName>(
    name: Name,
    onMessage: Parameters<typeof this.addDirect<Name>>[1],
    delivery: Delivery,
  ): void {
    const { replyTo, payload, sender } = delivery;
    if (replyTo === undefined) return;
    const asked: (typeof CALLS)[Name]["request"] = CALLS[name].request;
    const { response } = CALLS[name];
    const reply = (init: CallResponseInit<Name>) => {
      const bytes = toBinary(response, create(response, init));
      if (bytes.length <= MAX_RESPONSE_BYTES) {
        this.#deps.context.out.add({ kind: "reply", to: replyTo, payload: bytes });
      } else {
        const text = `the response has ${bytes.length} bytes; the limit is ${MAX_RESPONSE_BYTES}, so narrow the request`;
        reply(failure(name, "too_large", text));
      }
    };
    const request = readMessage(asked, payload);
    const { unreadable } = this.#deps;
    if (sender?.refused !== undefined) {
      reply(failure(name, sender.refused.code, sender.refused.message));
    } else if (request === undefined && unreadable !== undefined) {
      unreadable();
    } else if (request === undefined) {
      reply(failure(name, "invalid", `the request is not a valid ${asked.typeName}`));
    } else {
      onMessage(request, reply, delivery);
    }
  }

  #reportError(
    operation: CallName,
    error: unknown,
  ): [code: string, message: string, isStoreFull: boolean] {
    const { context, failed } = this.#deps;
    const code = error instanceof ApiFailure ? error.code : "unavailable";
    const message = messageOf(error);
    failed?.(operation, code);
    if (error instanceof EffectFailed) {
      context.out.log("warn", `an operation failed: ${message}`, { operation });
    } else if (!(error instanceof ApiFailure)) {
      const report = reportError(error);
      context.out.log("error", `an operation failed: ${report.message}`, {
        operation,
        ...(report.causes.length > 0 && { causes: report.causes.join("\n") }),
        stack: report.frames.join("\n"),
      });
    }
    return [code, message, error instanceof EffectFailed && error.code === "full"];
  }
}

/** Builds an error response. The error goes in the `error` field, or in that case of a oneof. */
function failure<Name extends CallName>(
  name: Name,
  code: string,
  message: string,
  isStoreFull = false,
): CallResponseInit<Name> {
  const error = { code, message, isStoreFull };
  const { field }: DescMessage = CALLS[name].response;
  const result = field.error?.oneof?.localName;
  // The generic response type cannot express that every response has one of these two shapes.
  return (
    result === undefined ? { error } : { [result]: { case: "error", value: error } }
  ) as CallResponseInit<Name>;
}
