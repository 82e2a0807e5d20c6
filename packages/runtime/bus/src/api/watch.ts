import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { createInbox, type Msg } from "@nats-io/nats-core";
import {
  type CallRequestInit,
  WatchCreditSchema,
  type WatchFrame,
  WatchFrameSchema,
  type WatchName,
  type WatchResponse,
  WatchResponseSchema,
} from "@ringwall/wire";
import type { Bus } from "../connection/connect.ts";
import { BusError } from "../errors.ts";
import { api } from "./api.ts";

const WINDOW_FRAMES = 16;
const CREDIT_MS = 2000;
const CREDIT_TIMEOUT_MS = 2000;
const REOPEN_MS = 500;

/** Options of `watch`. */
export interface WatchOptions<Name extends WatchName> {
  /** Builds the request that opens the watch. `resumeRevision` is 0 to ask for a snapshot. */
  request(inbox: string, resumeRevision: bigint): CallRequestInit<Name>;
  /** Ends the watch. */
  readonly signal?: AbortSignal;
}

/**
 * Yields the frames of a streaming operation in order. If the server disappears or a frame is
 * missing, reopens the watch at the last revision, possibly on another instance. After a `resync`
 * frame, discard your state: a snapshot follows. Throws BusError if the first attempt to open
 * fails; a refusal has the code `closed` and the server's message.
 */
export async function* watch<Name extends WatchName>(
  bus: Bus,
  name: Name,
  options: WatchOptions<Name>,
): AsyncGenerator<WatchFrame, void, void> {
  let revision = 0n;
  let opened = false;
  while (options.signal?.aborted !== true) {
    const stream = new Stream(bus, options.signal);
    try {
      await stream.open(name, options.request(stream.inbox, revision));
      opened = true;
      for (;;) {
        const frame = await stream.next();
        if (frame === undefined) break;
        revision = frame.body.case === "resync" ? 0n : frame.revision;
        yield frame;
        if (frame.body.case === "resync") break;
      }
    } catch (error) {
      if (!opened) throw error;
      await new Promise((resolve) => setTimeout(resolve, REOPEN_MS));
    } finally {
      stream.close();
    }
  }
}

/** One attempt of a watch, from opening until it breaks or is closed. */
class Stream {
  readonly #bus: Bus;
  /** The subject on which the frames arrive. */
  readonly inbox: string;
  readonly #frames: WatchFrame[] = [];
  #wake: () => void = () => undefined;
  #seq = 0n;
  #broken = false;
  #answer: WatchResponse | undefined;
  #timer: NodeJS.Timeout | undefined;
  readonly #unsubscribe: () => void;

  constructor(bus: Bus, signal: AbortSignal | undefined) {
    this.#bus = bus;
    const onAbort = () => this.#break();
    signal?.addEventListener("abort", onAbort, { once: true });
    this.inbox = createInbox(bus.inboxPrefix);
    const subscription = bus.nc.subscribe(this.inbox, {
      callback: (error, message) => {
        if (error === null) {
          this.#handleFrame(message);
        } else {
          this.#break();
        }
      },
    });
    this.#unsubscribe = () => {
      signal?.removeEventListener("abort", onAbort);
      subscription.unsubscribe();
    };
  }

  async open<Name extends WatchName>(name: Name, request: CallRequestInit<Name>): Promise<void> {
    this.#answer = await api(this.#bus).call(name, request);
    if (this.#answer.error !== undefined) {
      throw new BusError("closed", `${name.replace(".", " ")}: ${this.#answer.error.message}`);
    }
    void this.#grant();
    this.#timer = setInterval(() => void this.#grant(), CREDIT_MS);
  }

  /** Returns the next frame, or undefined once the stream has broken or ended. */
  async next(): Promise<WatchFrame | undefined> {
    while (this.#frames.length === 0 && !this.#broken) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    const frame = this.#frames.shift();
    // Each grant costs a request. Granting every half window is enough to keep the server sending.
    if (frame !== undefined && Number(frame.seq) % (WINDOW_FRAMES / 2) === 0) void this.#grant();
    return frame;
  }

  close(): void {
    clearInterval(this.#timer);
    this.#unsubscribe();
    if (this.#answer?.creditSubject && this.#bus.connected) {
      this.#bus.nc.publish(this.#answer.creditSubject, this.#credit(true));
    }
  }

  #handleFrame(message: Msg): void {
    const frame = fromBinary(WatchFrameSchema, message.data);
    if (frame.seq !== this.#seq + 1n) {
      this.#break();
      return;
    }
    this.#seq = frame.seq;
    this.#frames.push(frame);
    this.#wake();
  }

  async #grant(): Promise<void> {
    const subject = this.#answer?.creditSubject;
    if (subject === undefined || this.#broken) return;
    try {
      const answer = await this.#bus.nc.request(subject, this.#credit(false), {
        timeout: CREDIT_TIMEOUT_MS,
      });
      if (fromBinary(WatchResponseSchema, answer.data).error !== undefined) this.#break();
    } catch {
      // The grant failed, so the instance that served this watch is presumed gone.
      this.#break();
    }
  }

  #credit(close: boolean): Uint8Array {
    const frames = Math.max(0, WINDOW_FRAMES - this.#frames.length);
    const watchId = this.#answer?.watchId ?? "";
    return toBinary(WatchCreditSchema, create(WatchCreditSchema, { watchId, frames, close }));
  }

  #break(): void {
    this.#broken = true;
    this.#wake();
  }
}
