import { close, write, writeSync } from "node:fs";
import { setImmediate as nextTurn } from "node:timers/promises";
import { promisify } from "node:util";
import { AgentError, messageOf, Semaphore } from "@ringwall/basics";
import { KernelError } from "./kernel-error.ts";
import { CONTROL, errnoOf, FLAG, flagsOf, sequenceOf, setSequence, typeOf } from "./messages.ts";
import type { Netns } from "./netns.ts";
import {
  createThreadReceiver,
  type NetlinkProtocol,
  openNetlink,
  receive,
  SLICE_MS,
  setBufferSize,
} from "./raw-socket.ts";

/** A `send` of this size needs no larger buffer than the default, and its errors all fit into the socket. */
export const MAX_SEND_BYTES: number = 128 * 1024;
const BUFFER_BYTES = 4 << 20;

const writeInThread = promisify(write);

/** What the kernel has answered to some requests. */
export interface Answers {
  readonly replies: readonly Buffer[];
  /** In the kernel's order. `index` is the position of the request. */
  readonly failures: readonly { readonly index: number; readonly error: KernelError }[];
}

export interface DumpOptions {
  /**
   * True if the kernel takes no lock for this dump, and searches nothing large. It is then read on the main
   * thread, which is much faster for short dumps.
   */
  readonly isQuick?: boolean;
}

/**
 * Sends requests to the kernel, one call after the other. Every call rejects with an `AgentError`.
 *
 * The kernel handles a request during the write, and continues a dump during each read. So nothing is
 * awaited or timed, and an empty socket means that all answers have been read.
 */
export class RequestSocket {
  readonly #fd: number;
  readonly #mutex = new Semaphore(1);
  #receiveInThread: ReturnType<typeof createThreadReceiver> | undefined;
  #sliceEndMs = 0;
  /** Why the socket takes no more requests. */
  #ended: Error | undefined;
  #isClosed = false;

  constructor(protocol: NetlinkProtocol, netns: Netns) {
    try {
      this.#fd = openNetlink(protocol, netns, BUFFER_BYTES);
    } catch (thrown) {
      throw KernelError.wrap(thrown);
    }
  }

  /**
   * Sends requests in one datagram, from a thread, because the kernel may wait for a lock. It reports
   * each failure, so no request needs to ask for an acknowledgement. Overwrites their sequence numbers.
   */
  send(requests: readonly Buffer[]): Promise<Answers> {
    return this.#exclusively(async () => {
      for (const [index, request] of requests.entries()) setSequence(request, index);
      const datagram = Buffer.concat(requests);
      if (datagram.length > MAX_SEND_BYTES) setBufferSize(this.#fd, "send", datagram.length);
      await writeInThread(this.#fd, datagram);
      const replies: Buffer[] = [];
      const failures: Answers["failures"][number][] = [];
      for (let messages = receive(this.#fd); messages; messages = receive(this.#fd)) {
        for (const message of messages) {
          if (typeOf(message) !== CONTROL.error) replies.push(message);
          else if (errnoOf(message) !== 0)
            failures.push({ index: sequenceOf(message), error: refusal(message) });
        }
      }
      return { replies, failures };
    });
  }

  /**
   * Passes each message of a dump to `visit`, and lets other work run in between. Returns false if the
   * kernel's objects changed meanwhile, so that some may have been left out or repeated.
   */
  async dump(
    request: Buffer,
    visit: (message: Buffer) => void,
    { isQuick = false }: DumpOptions = {},
  ): Promise<boolean> {
    const { last, flags } = await this.#exclusively(async () => {
      if (isQuick) writeSync(this.#fd, request);
      else await writeInThread(this.#fd, request);
      for (let flags = 0; ;) {
        const messages = await (isQuick ? this.#receiveInSlices() : this.#receiveSlowly());
        if (messages === undefined) throw new RangeError("a dump has no end");
        for (const message of messages) {
          flags |= flagsOf(message);
          const type = typeOf(message);
          if (type === CONTROL.done || type === CONTROL.error)
            return { last: errnoOf(message) === 0 ? undefined : refusal(message), flags };
          visit(message);
        }
      }
    });
    if (last !== undefined) throw last;
    return (flags & FLAG.interrupted) === 0;
  }

  /** False once the socket is closed, or a call has failed halfway. */
  get isUsable(): boolean {
    return this.#ended === undefined;
  }

  /** Closes the socket after the calls that have been made. The kernel may wait then, so a thread does it. */
  close(): void {
    void this.#mutex.run(async () => {
      this.#ended ??= new KernelError("EBADF", "the netlink socket is closed");
      if (!this.#isClosed) close(this.#fd, () => undefined);
      this.#isClosed = true;
    });
  }

  async #receiveInSlices(): Promise<Buffer[] | undefined> {
    if (performance.now() > this.#sliceEndMs) {
      if (this.#sliceEndMs > 0) await nextTurn();
      this.#sliceEndMs = performance.now() + SLICE_MS;
    }
    return receive(this.#fd);
  }

  #receiveSlowly(): Promise<Buffer[] | undefined> {
    this.#receiveInThread ??= createThreadReceiver(this.#fd);
    return this.#receiveInThread();
  }

  /** A failure may leave answers unread, which a later request would take for its own. */
  #exclusively<Result>(work: () => Promise<Result>): Promise<Result> {
    return this.#mutex.run(async () => {
      if (this.#ended !== undefined) throw this.#ended;
      try {
        return await work();
      } catch (thrown) {
        this.#ended = KernelError.wrap(thrown);
        throw this.#ended;
      }
    });
  }
}

/** Runs `work` with a socket of its own. What its decoders throw becomes a `KernelError`. */
export async function withSocket<Result>(
  protocol: NetlinkProtocol,
  netns: Netns,
  work: (socket: RequestSocket) => Promise<Result>,
): Promise<Result> {
  const socket = new RequestSocket(protocol, netns);
  try {
    return await work(socket);
  } catch (thrown) {
    throw KernelError.wrap(thrown);
  } finally {
    socket.close();
  }
}

/** Throws an `AgentError` that says why, if this process cannot open a netfilter socket. */
export function requireNetlink(): void {
  try {
    new RequestSocket("netfilter", undefined).close();
  } catch (cause) {
    const message = `netlink is required to enforce policies, but ${messageOf(cause)}`;
    throw new AgentError("backend-unavailable", message, { cause });
  }
}

function refusal(message: Buffer): KernelError {
  return KernelError.of("the netlink request", errnoOf(message));
}
