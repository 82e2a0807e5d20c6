import { NoRespondersError, RequestError, TimeoutError } from "@nats-io/nats-core";
import { messageOf } from "@ringwall/basics";
import { requiresSignature } from "@ringwall/keys";
import { HEADER } from "@ringwall/streams";
import {
  answerOf,
  type CallName,
  type CallRequestInit,
  type CallResponse,
  requestBytes,
} from "@ringwall/wire";
import type { Bus } from "../connection/connect.ts";
import { toWire } from "../driver/headers.ts";
import { BusError, isDenied } from "../errors.ts";

const TIMEOUT_MS = 5000;

/** Options of one call. */
export interface CallOptions {
  /** The target partition, for operations that are served per partition. */
  readonly partition?: number;
  /**
   * Sends an unsigned service-to-service request. NATS permissions allow only services to publish
   * to those subjects. Default false.
   */
  readonly internal?: boolean;
  /** Timeout for the answer; default 5000. */
  readonly timeoutMs?: number;
  /** Traceparent to propagate with the request. */
  readonly trace?: string;
  /** Fails with `closed` on a reconnect, instead of waiting for the timeout. Default false. */
  readonly endsOnReconnect?: boolean;
}

/** Creates an API client on a connection. */
export function api(bus: Bus): Api {
  return new Api(bus);
}

/** A request-reply client for the services' operations. */
export class Api {
  readonly #bus: Bus;

  constructor(bus: Bus) {
    this.#bus = bus;
  }

  /**
   * Sends a request to `<prefix>.api.<noun>.<verb>[.<partition>]` and returns the answer. Signs the
   * request if the operation requires that. Throws BusError `no-responders`, `timeout`, `denied`
   * or `closed`.
   */
  async call<Name extends CallName>(
    name: Name,
    request: CallRequestInit<Name>,
    options?: CallOptions,
  ): Promise<CallResponse<Name>> {
    return answerOf(name, await this.callRaw(name, requestBytes(name, request), options));
  }

  /** Like `call`, but collects the answers of all instances. The default timeout is 1000 ms. */
  async callAll<Name extends CallName>(
    name: Name,
    request: CallRequestInit<Name>,
    options?: CallOptions,
  ): Promise<CallResponse<Name>[]> {
    const answers = await this.callAllRaw(name, requestBytes(name, request), options);
    return answers.map((answer) => answerOf(name, answer));
  }

  /** Like `call`, but takes and returns encoded bytes. */
  async callRaw(name: string, payload: Uint8Array, options: CallOptions = {}): Promise<Uint8Array> {
    const { names, nc } = this.#bus;
    const { partition, trace, internal = false, timeoutMs = TIMEOUT_MS } = options;
    const subject = names[internal ? "internal" : "api"](name, partition);
    const isSigned = !internal && requiresSignature(subject.slice(`${names.prefix}.api.`.length));
    const auth = isSigned ? this.#bus.sign(subject, payload) : undefined;
    const headers = toWire({ [HEADER.trace]: trace, [HEADER.auth]: auth });
    try {
      const answer = nc.request(subject, payload, { timeout: timeoutMs, ...headers });
      return (await (options.endsOnReconnect ? this.#bus.rejectOnReconnect(answer) : answer)).data;
    } catch (error) {
      throw callError(subject, timeoutMs, error);
    }
  }

  /** Like `callAll`, but takes and returns encoded bytes. */
  async callAllRaw(
    name: string,
    payload: Uint8Array,
    { timeoutMs: maxWait = 1000 }: CallOptions = {},
  ): Promise<Uint8Array[]> {
    const { names, nc } = this.#bus;
    const subject = names.api(name);
    const wait = { strategy: "stall", stall: Math.min(300, maxWait), maxWait } as const;
    const answers: Uint8Array[] = [];
    try {
      for await (const message of await nc.requestMany(subject, payload, wait)) {
        answers.push(message.data);
      }
    } catch (error) {
      throw callError(subject, maxWait, error);
    }
    return answers;
  }
}

function callError(subject: string, timeoutMs: number, error: unknown): BusError {
  if (isDenied(error))
    return new BusError("denied", `no permission to call ${subject}`, { cause: error });
  // `request` wraps NoRespondersError in a RequestError; `requestMany` throws it directly.
  if (
    error instanceof NoRespondersError ||
    (error instanceof RequestError && error.isNoResponders())
  ) {
    return new BusError("no-responders", `no running service answers ${subject}`, { cause: error });
  }
  if (error instanceof TimeoutError) {
    return new BusError("timeout", `${subject} was not answered within ${timeoutMs} ms`, {
      cause: error,
    });
  }
  return new BusError("closed", `${subject} could not be called: ${messageOf(error)}`, {
    cause: error,
  });
}
