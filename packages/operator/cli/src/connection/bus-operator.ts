import { setTimeout as delay } from "node:timers/promises";
import { toBinary } from "@bufbuild/protobuf";
import { messageOf, OperatorError } from "@ringwall/basics";
import {
  type Api,
  api,
  type Bus,
  BusError,
  connectBus,
  hasPeers,
  listInstances,
  startFailover,
  watch,
} from "@ringwall/bus/client";
import { ByteOperator, type CallOptions, listServices } from "@ringwall/client";
import { type Keys, OPERATIONS, readScope, readToken, SERVICE_NAMES } from "@ringwall/keys";
import {
  CALLS,
  type CallName,
  type CallRequestInit,
  type CallResponse,
  readMessage,
  type WatchFrame,
  type WatchName,
} from "@ringwall/wire";
import type { Globals } from "../globals.ts";
import type { Out } from "../output/out.ts";
import { serviceProblems } from "../problems/service-problems.ts";
import { CallRepeater, type RepeaterDeps } from "./call-repeater.ts";
import { findContext } from "./context.ts";
import { tunnelFor } from "./open-tunnel.ts";
import { isWrite, ReleaseGuard } from "./release-guard.ts";

/** How long to retry connecting to NATS: enough for a restart, but a wrong address still fails. */
const CONNECT_TIMEOUT_MS = 30_000;

/** How long to wait for a ready registrar to take a partition, as after a start or a failover. */
const OWNER_TIMEOUT_MS = 10_000;

/** A service gives up on a write at about the time at which the CLI gives up on the service. */
const WRITE_FAILURE_DELAY_MS = 1_000;

/**
 * Connects to the control plane that the global options name. While NATS is unreachable, prints a
 * note and retries for 30 s; with `--no-retry`, fails immediately with exit code 4. On a cluster, the
 * operator also repeats failed calls and changes servers, unless `--no-retry` is given.
 */
export async function connectOperator(
  globals: Globals,
  out: Pick<Out, "note">,
  signal: AbortSignal,
): Promise<BusOperator> {
  const { patienceMs } = globals;
  const context = findContext(globals);
  const tunnel = await tunnelFor(context.url);
  try {
    const bus = await connectBus({
      ...context,
      name: "ringwall-command",
      prefix: globals.prefix,
      failFast: !globals.retry,
      patienceMs: patienceMs ?? CONNECT_TIMEOUT_MS,
      endIfDenied: true,
      signal,
      ...(tunnel && {
        url: tunnel.url,
        ignoreClusterUpdates: true,
        signal: AbortSignal.any([signal, tunnel.denied]),
      }),
      log: {
        info: (_fields, message) => out.note(message),
        warn: (_fields, message) =>
          out.note(tunnel?.failure ? `${tunnel.failure.message}; retrying` : message),
      },
    });
    void bus.nc.closed().then(() => tunnel?.[Symbol.dispose]());
    // If no server with peers was found, the quorum is gone, and repeating would only delay the error.
    const repeats = globals.retry && hasPeers(bus.nc);
    return new BusOperator(
      bus,
      repeats ? { note: (text) => out.note(text), signal, patienceMs } : undefined,
    );
  } catch (error) {
    tunnel?.[Symbol.dispose]();
    throw tunnel?.failure ?? connectFailure(error, context.keys);
  }
}

function connectFailure(error: unknown, keys: Keys): Error {
  if (error instanceof RangeError) return new OperatorError("usage", error.message);
  if (!(error instanceof BusError))
    return error instanceof Error ? error : new Error(String(error));
  switch (error.code) {
    case "denied":
      return new OperatorError("denied", error.message, {
        lines: scopeAdvice(keys),
        hint:
          error.hint ??
          "the credentials have expired, were revoked, or belong to another control plane: check --context, or ask an admin for new ones (ringwall operator add)",
      });
    case "invalid-option":
      return new OperatorError("usage", error.message);
    default:
      return new OperatorError("transport", error.message, {
        hint: error.hint ?? "start NATS, or select another control plane with --context",
      });
  }
}

function scopeAdvice(keys: Keys): string[] {
  try {
    if (readScope(readToken(keys().token, 0)) === undefined) return [];
  } catch {
    // The refusal itself explains credentials that can't be read.
    return [];
  }
  return ["After an upgrade, NATS accepts a scope once `ringwall keys apply` has run."];
}

/** Client for the operator API over one NATS connection. It writes only beside supported services. */
export class BusOperator extends ByteOperator {
  readonly bus: Bus;
  readonly #api: Api;
  readonly #guard: ReleaseGuard;
  readonly #repeater: CallRepeater | undefined;

  /** With `repeats`, it repeats the calls that are safe to repeat, and leaves a server that fails. */
  constructor(bus: Bus, repeats?: Omit<RepeaterDeps, "call">) {
    super();
    this.bus = bus;
    this.#api = api(bus);
    this.#guard = new ReleaseGuard(
      () => listInstances(bus, SERVICE_NAMES),
      () => performance.now(),
    );
    if (repeats === undefined) return;
    const repeater = new CallRepeater({
      ...repeats,
      call: async (verb, body, options) => {
        await this.#allow(verb, body);
        return this.#api.call(verb, body, { ...options, endsOnReconnect: true });
      },
    });
    this.#repeater = repeater;
    const log = { warn: (_fields: object, message: string) => repeats.note(message) };
    startFailover(bus, { log, outage: () => repeater.outage });
  }

  override nowMs(): number {
    return Date.now();
  }

  override async call<Name extends CallName>(
    verb: Name,
    body: CallRequestInit<Name>,
    options: CallOptions = {},
  ): Promise<CallResponse<Name>> {
    try {
      if (this.#repeater !== undefined) return await this.#repeater.call(verb, body, options);
      await this.#allow(verb, body);
      return await super.call(verb, body, options);
    } catch (error) {
      throw error instanceof OperatorError ? error : await this.#explain(verb, error);
    }
  }

  /** Runs before each attempt, because the services may start while a call is being repeated. */
  async #allow(verb: CallName, body: object): Promise<void> {
    if (isWrite(verb, body)) await this.#guard.allowWrite();
  }

  override async ask(
    verb: string,
    request: Uint8Array,
    options: CallOptions = {},
  ): Promise<Uint8Array> {
    // The repeater reads answers, so a call that the console proxies is decoded for it.
    if (this.#repeater !== undefined && isCallName(verb)) {
      const body = readMessage(CALLS[verb].request, request);
      if (body !== undefined)
        return toBinary(CALLS[verb].response, await this.call(verb, body, options));
    }
    const deadlineMs = performance.now() + OWNER_TIMEOUT_MS;
    for (;;) {
      try {
        return await this.#api.callRaw(verb, request, options);
      } catch (error) {
        // No service received the request, so repeating it is safe. Listing the services paces the loop.
        const mayWait = options.partition !== undefined && performance.now() < deadlineMs;
        if (mayWait && isUndelivered(error) && (await this.#hasReadyRegistrar())) continue;
        throw await this.#explain(verb, error);
      }
    }
  }

  async #hasReadyRegistrar(): Promise<boolean> {
    const services = await listServices(this).catch(() => []);
    return services.some(({ service, ready }) => service === "registrar" && ready);
  }

  async #explain(verb: string, error: unknown): Promise<Error> {
    if (error instanceof BusError && error.code === "timeout")
      return this.#explainTimeout(verb, error);
    // A running service stops answering when it cannot work, for example with a full store.
    const services = isUndelivered(error) ? await listServices(this).catch(() => []) : [];
    if (services.length === 0) return callFailure(verb, error);
    return new OperatorError("transport", messageOf(error), {
      lines: serviceProblems(services),
      hint: "the control plane runs but cannot serve this now: see `ringwall doctor`",
    });
  }

  /** A write that NATS does not acknowledge, as with a full disk, shows only in the services' status. */
  async #explainTimeout(verb: string, error: BusError): Promise<Error> {
    if (isCallName(verb) && OPERATIONS[verb].effect === "read") return callFailure(verb, error);
    await delay(WRITE_FAILURE_DELAY_MS);
    const services = await listServices(this).catch(() => []);
    if (services.every(({ refusedWrites }) => refusedWrites.length === 0))
      return callFailure(verb, error);
    return new OperatorError("transport", error.message, {
      lines: serviceProblems(services),
      hint: "see `ringwall doctor`, and check whether the change took effect before you repeat it",
    });
  }

  override async askAll(verb: string, request: Uint8Array, waitMs: number): Promise<Uint8Array[]> {
    try {
      return await this.#api.callAllRaw(verb, request, { timeoutMs: waitMs });
    } catch (error) {
      if (error instanceof BusError && error.code === "no-responders") return [];
      throw callFailure(verb, error);
    }
  }

  override async *follow<Name extends WatchName>(
    verb: Name,
    body: (inbox: string) => CallRequestInit<Name>,
    signal: AbortSignal,
  ): AsyncGenerator<WatchFrame, void, void> {
    try {
      yield* watch(this.bus, verb, { request: body, signal });
    } catch (error) {
      throw callFailure(verb, error);
    }
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await this.bus.close();
  }
}

function isCallName(verb: string): verb is CallName {
  return Object.hasOwn(CALLS, verb);
}

function isUndelivered(error: unknown): boolean {
  return error instanceof BusError && error.code === "no-responders";
}

/** Converts the error of a call into an OperatorError with advice. */
export function callFailure(verb: string, error: unknown): Error {
  if (!(error instanceof BusError)) {
    return new OperatorError("transport", `${verb}: ${messageOf(error)}`, {
      hint: "the CLI and the services may differ in version: see `ringwall doctor`",
    });
  }
  switch (error.code) {
    case "denied":
      return new OperatorError("denied", `your role may not call ${verb}`, {
        hint: "ask an admin for credentials with another role (ringwall operator add --role)",
      });
    case "no-responders":
      return new OperatorError("transport", error.message, {
        hint: "start the control plane (`ringwall dev` runs one), or check --context and --prefix",
      });
    case "timeout":
      return new OperatorError("transport", error.message, {
        hint: "`ringwall status` shows the services; check whether a change took effect before you repeat it",
      });
    default:
      return new OperatorError("transport", error.message);
  }
}
