import { KernelError } from "./kernel-error.ts";
import type { Netns } from "./netns.ts";
import type { NetlinkProtocol } from "./raw-socket.ts";
import { RequestSocket } from "./request-socket.ts";

const IDLE_MS = 10_000;

/**
 * Like `withSocket`, but keeps the socket while it is in use. Closing a netfilter socket after a deletion
 * makes the next transaction wait for a grace period (`nft_rcv_nl_event` in net/netfilter/nf_tables_api.c).
 */
export class ReusedSocket {
  readonly #protocol: NetlinkProtocol;
  readonly #netns: Netns;
  #socket: RequestSocket | undefined;
  #users = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(protocol: NetlinkProtocol, netns: Netns) {
    this.#protocol = protocol;
    this.#netns = netns;
  }

  async use<Result>(work: (socket: RequestSocket) => Promise<Result>): Promise<Result> {
    this.#users += 1;
    try {
      if (this.#socket?.isUsable === false) this.#close();
      this.#socket ??= new RequestSocket(this.#protocol, this.#netns);
      return await work(this.#socket);
    } catch (thrown) {
      throw KernelError.wrap(thrown);
    } finally {
      this.#users -= 1;
      this.#timer ??= setTimeout(() => this.release(), IDLE_MS).unref();
      this.#timer.refresh();
    }
  }

  /** Closes the socket now, unless it is in use. */
  release(): void {
    if (this.#users === 0) this.#close();
  }

  #close(): void {
    this.#socket?.close();
    this.#socket = undefined;
  }
}
