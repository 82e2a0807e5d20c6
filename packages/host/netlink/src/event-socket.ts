import { close, closeSync, writeSync } from "node:fs";
import { setImmediate as nextTurn } from "node:timers/promises";
import { promisify } from "node:util";
import type { AgentError } from "@ringwall/basics";
import { KernelError } from "./kernel-error.ts";
import { setOption, watchReadable } from "./libc.ts";
import type { Netns } from "./netns.ts";
import {
  NETLINK_OPTION,
  type NetlinkProtocol,
  openNetlink,
  receive,
  SLICE_MS,
  SOL_NETLINK,
} from "./raw-socket.ts";

const DEFAULT_BUFFER_BYTES = 16 << 20;
/** `catchUp` gives up on a socket that is not empty after this many slices. */
const MAX_CATCH_UP_SLICES = 500;

export interface EventSocketOptions {
  readonly protocol: NetlinkProtocol;
  readonly netns: Netns;
  /** The numbers of the multicast groups to join. */
  readonly groups?: readonly number[];
  /** How much the kernel queues before it drops events. Default: 16 MiB. */
  readonly bufferBytes?: number;
  /** True if an overflow is no error. */
  readonly mayOverflow?: boolean;
  readonly receive: (message: Buffer) => void;
  /** Called after each run of `receive` calls. */
  readonly received?: () => void;
  /**
   * Called if events were lost (`ENOBUFS`), or if one is malformed, which includes any that makes `receive`
   * throw. The kernel drops events until the socket is empty, so the call comes then. None is missed after it.
   */
  readonly lost: (error: AgentError) => void;
}

/** Receives what the kernel sends unasked, from the moment of its creation. It keeps no process alive. */
export class EventSocket {
  readonly #fd: number;
  readonly #options: EventSocketOptions;
  readonly #unwatch: () => void;
  #isClosed = false;
  #loss: AgentError | undefined;

  /** Throws an `AgentError` if the socket cannot be opened. */
  constructor(options: EventSocketOptions) {
    const { protocol, netns, groups = [], bufferBytes = DEFAULT_BUFFER_BYTES } = options;
    this.#options = options;
    try {
      this.#fd = openNetlink(protocol, netns, bufferBytes);
    } catch (thrown) {
      throw KernelError.wrap(thrown);
    }
    try {
      if (options.mayOverflow) setOption(this.#fd, SOL_NETLINK, NETLINK_OPTION.noEnobufs, 1);
      for (const group of groups) this.join(group);
      this.#unwatch = watchReadable(this.#fd, () => this.#readSlice());
    } catch (thrown) {
      closeSync(this.#fd);
      throw KernelError.wrap(thrown);
    }
  }

  join(group: number): void {
    setOption(this.#fd, SOL_NETLINK, NETLINK_OPTION.addMembership, group);
  }

  /**
   * Resolves to true once every event from before the call has been received or reported as lost. The
   * kernel queues an event before the change that causes it returns, so that is when the socket is empty.
   */
  async catchUp(): Promise<boolean> {
    for (let slice = 0; slice < MAX_CATCH_UP_SLICES && !this.#isClosed; slice += 1) {
      if (this.#readSlice()) return true;
      await nextTurn();
    }
    return false;
  }

  /** Sends messages for which the kernel does not wait. Their answers go to `receive`. */
  send(messages: Buffer): void {
    if (this.#isClosed) return;
    try {
      writeSync(this.#fd, messages);
    } catch (thrown) {
      throw KernelError.wrap(thrown);
    }
  }

  /** Nothing is received after this call. Resolves once the kernel has closed the socket. Never rejects. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#unwatch();
    this.#isClosed = true;
    await promisify(close)(this.#fd).catch(() => undefined);
  }

  /** Returns true if it has read all that there is. */
  #readSlice(): boolean {
    const endMs = performance.now() + SLICE_MS;
    let isEmpty = false;
    while (!isEmpty && !this.#isClosed && performance.now() < endMs) {
      try {
        const messages = receive(this.#fd);
        isEmpty = messages === undefined;
        for (const message of messages ?? []) if (!this.#isClosed) this.#options.receive(message);
      } catch (thrown) {
        this.#loss ??= KernelError.wrap(thrown);
      }
    }
    this.#options.received?.();
    const loss = isEmpty ? this.#loss : undefined;
    if (loss !== undefined) {
      this.#loss = undefined;
      this.#options.lost(loss);
    }
    return isEmpty;
  }
}
