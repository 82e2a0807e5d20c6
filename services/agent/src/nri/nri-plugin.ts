import { connect, type Socket } from "node:net";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { Backoff } from "@ringwall/basics";
import { CallError, NriConnection, STATUS_CODES } from "./connection.ts";
import {
  ConfigureRequestSchema,
  ConfigureResponseSchema,
  Event,
  PodRequestSchema,
  type PodSandbox,
  RegisterPluginRequestSchema,
  StateChangeEventSchema,
  type SynchronizeRequest,
  SynchronizeRequestSchema,
  SynchronizeResponseSchema,
} from "./gen/nri_pb.ts";
import { SandboxBinder, type SandboxBinderOptions } from "./sandbox-binder.ts";

/** Operators name the plugin in containerd's `required_plugins`. */
const PLUGIN = { pluginName: "ringwall", pluginIdx: "10" };

/** The runtimes' default for `plugin_request_timeout`. Older ones do not report their setting. */
const DEFAULT_REQUEST_TIMEOUT_MS = 2000;
/** The share of the request timeout that a call may wait. The runtime drops a plugin that is late. */
const WAIT_SHARE = 0.6;
const RECONNECT_MS = { first: 100, longest: 1000 };
/** A restart of the runtime is no problem, because no pod starts meanwhile. A longer absence is. */
const OUTAGE_MS = 10_000;
/** A connection that has not synchronized after this long is replaced. */
const HANDSHAKE_MS = 30_000;

/** The events that the plugin subscribes to, by the method that delivers them. */
const EVENTS: ReadonlyMap<string, Event> = new Map([
  ["RunPodSandbox", Event.RUN_POD_SANDBOX],
  ["StopPodSandbox", Event.STOP_POD_SANDBOX],
  ["RemovePodSandbox", Event.REMOVE_POD_SANDBOX],
  ["CreateContainer", Event.CREATE_CONTAINER],
]);
const EMPTY = new Uint8Array();

export interface NriPluginOptions extends SandboxBinderOptions {
  /** The path of the container runtime's NRI socket. */
  readonly socket: string;
}

/**
 * A plugin for the Node Resource Interface of containerd and CRI-O. It learns each pod's addresses
 * before the pod sends a packet, and reconnects until it is stopped.
 */
export class NriPlugin {
  /** Resolves when the first connection has listed the pods, or has failed. */
  readonly firstAttempt: Promise<void>;
  readonly #options: NriPluginOptions;
  readonly #binder: SandboxBinder;
  #endFirstAttempt: () => void = () => undefined;
  #socket: Socket | undefined;
  #timer: NodeJS.Timeout | undefined;
  readonly #backoff = new Backoff(RECONNECT_MS.first, RECONNECT_MS.longest);
  #waitMs = DEFAULT_REQUEST_TIMEOUT_MS * WAIT_SHARE;
  #runtime = "";
  #parts: SynchronizeRequest[] = [];
  /** When the runtime was lost, on the monotonic clock. Undefined while it is synchronized. */
  #lostAtMs: number | undefined = Number.NEGATIVE_INFINITY;
  #isStopped = false;

  constructor(options: NriPluginOptions) {
    this.#options = options;
    this.#binder = new SandboxBinder(options);
    this.firstAttempt = new Promise((resolve) => {
      this.#endFirstAttempt = resolve;
    });
    this.#connect();
  }

  /** Disconnects. The bindings stay. */
  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    this.#socket?.destroy();
  }

  #connect(): void {
    const socket = connect(this.#options.socket);
    let reason = "the runtime closed the connection";
    this.#socket = socket;
    this.#parts = [];
    this.#timer = setTimeout(() => socket.destroy(new Error("no list of pods")), HANDSHAKE_MS);
    socket.on("error", (error: NodeJS.ErrnoException) => {
      reason = error.code ?? error.message;
    });
    socket.on("close", () => this.#onClose(reason));
    const request = create(RegisterPluginRequestSchema, PLUGIN);
    new NriConnection(socket, "plugin", (method, payload) => this.#handle(method, payload))
      .call("RegisterPlugin", toBinary(RegisterPluginRequestSchema, request))
      .catch((error: Error) => socket.destroy(error));
  }

  #onClose(reason: string): void {
    const { enforcer, log, socket } = this.#options;
    clearTimeout(this.#timer);
    this.#endFirstAttempt();
    if (this.#isStopped) return;
    if (this.#lostAtMs === undefined) {
      this.#lostAtMs = performance.now();
      log("warn", "lost the connection to the container runtime; reconnecting", { reason });
    }
    if (performance.now() - this.#lostAtMs >= OUTAGE_MS) {
      enforcer.setSourceProblem(`cannot reach the container runtime at ${socket} (${reason})`);
    }
    this.#timer = setTimeout(() => this.#connect(), this.#backoff.nextMs());
  }

  async #handle(method: string, payload: Uint8Array): Promise<Uint8Array> {
    switch (method) {
      case "Configure":
        return this.#configure(payload);
      case "Synchronize":
        return this.#synchronize(payload);
      case "Shutdown":
        return EMPTY;
      case "StateChange": {
        const { event, pod } = fromBinary(StateChangeEventSchema, payload);
        await this.#onEvent(event, pod);
        return EMPTY;
      }
      default: {
        const event = EVENTS.get(method);
        if (event === undefined) {
          throw new CallError(STATUS_CODES.unimplemented, `unknown method ${method}`);
        }
        await this.#onEvent(event, fromBinary(PodRequestSchema, payload).pod);
        return EMPTY;
      }
    }
  }

  #configure(payload: Uint8Array): Uint8Array {
    const request = fromBinary(ConfigureRequestSchema, payload);
    this.#runtime = `${request.runtimeName} ${request.runtimeVersion}`;
    this.#waitMs = (Number(request.requestTimeout) || DEFAULT_REQUEST_TIMEOUT_MS) * WAIT_SHARE;
    const events = [...EVENTS.values()].reduce<number>((mask, each) => mask | (1 << (each - 1)), 0);
    return toBinary(ConfigureResponseSchema, create(ConfigureResponseSchema, { events }));
  }

  /** Answers without waiting for the kernel, because all parts share one request timeout. */
  #synchronize(payload: Uint8Array): Uint8Array {
    const request = fromBinary(SynchronizeRequestSchema, payload, { readUnknownFields: false });
    const { more } = request;
    this.#parts.push(request);
    if (!more) {
      const parts = this.#parts.splice(0);
      const pods = parts.flatMap((part) => part.pods);
      this.#binder.synchronize(
        pods,
        parts.flatMap((part) => part.containers),
      );
      clearTimeout(this.#timer);
      this.#lostAtMs = undefined;
      this.#backoff.reset();
      const fields = { runtime: this.#runtime, sandboxes: pods.length };
      this.#options.log("info", "connected to the container runtime", fields);
      this.#endFirstAttempt();
    }
    return toBinary(SynchronizeResponseSchema, create(SynchronizeResponseSchema, { more }));
  }

  async #onEvent(event: Event, pod: PodSandbox | undefined): Promise<void> {
    if (pod === undefined) return;
    if (event === Event.RUN_POD_SANDBOX) await this.#binder.run(pod, this.#waitMs);
    else if (event === Event.STOP_POD_SANDBOX) this.#binder.stop(pod);
    else if (event === Event.REMOVE_POD_SANDBOX) this.#binder.remove(pod);
    else if (event === Event.CREATE_CONTAINER) {
      if (await this.#binder.beforeContainer(pod, this.#waitMs)) return;
      // The runtime fails the container, and the kubelet tries again.
      const reason = this.#options.enforcer.outdatedReason || "the install is still running";
      throw new CallError(
        STATUS_CODES.unavailable,
        `ringwall has not installed this pod's rules yet: ${reason}`,
      );
    }
  }
}
