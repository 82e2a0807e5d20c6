import { AgentError } from "@ringwall/basics";
import { KernelError, netnsOf, type RequestSocket, ReusedSocket } from "@ringwall/netlink";
import type { ConntrackLabel } from "../rules/conntrack-labels.ts";
import { decodeEntry } from "./decode-entry.ts";
import { type ConntrackEntry, hasLabel } from "./entry.ts";
import {
  type ConntrackFilter,
  encodeDeletion,
  encodeDumps,
  encodeUnlabelling,
} from "./requests.ts";

/** Even the smallest socket buffer holds an error for each request of a batch. */
const BATCH_SIZE = 200;

/**
 * Lists and changes the kernel's tracked connections, over netlink. Calls may overlap, and let other work
 * run. A failure rejects with `backend-unavailable`. An entry that has vanished is no failure.
 */
export class Conntrack {
  readonly #socket: ReusedSocket;

  /** Works in the network namespace in which the command `nft` runs. */
  constructor(nft: readonly string[]) {
    this.#socket = new ReusedSocket("netfilter", netnsOf(nft));
  }

  /** Passes each entry to `visit`. The kernel may repeat one if its neighbour vanishes meanwhile. */
  scan(filter: ConntrackFilter, visit: (entry: ConntrackEntry) => void): Promise<void> {
    const { protocol, status = 0 } = filter;
    return this.#withSocket("listed", async (socket) => {
      for (const request of encodeDumps(filter)) {
        const isComplete = await socket.dump(request, (message) => {
          const entry = decodeEntry(message);
          const hasProtocol = protocol === undefined || entry.protocol === protocol;
          if (hasProtocol && (entry.status & status) === status) visit(entry);
        });
        if (!isComplete) throw new KernelError("EINTR", "the listing was interrupted");
      }
    });
  }

  /** Returns the entries that pass `filter` and `isWanted`. The others take no memory. */
  async list(
    filter: ConntrackFilter = {},
    isWanted: (entry: ConntrackEntry) => boolean = () => true,
  ): Promise<ConntrackEntry[]> {
    const entries: ConntrackEntry[] = [];
    await this.scan(filter, (entry) => {
      if (isWanted(entry)) entries.push(entry);
    });
    return entries;
  }

  /**
   * Deletes entries, so that the rules evaluate the next packet as a new connection of its sender. A newer
   * entry with the same tuple stays, unless the kernel has given it the same id.
   */
  delete(entries: readonly ConntrackEntry[]): Promise<void> {
    return this.#change("deleted", entries, encodeDeletion);
  }

  /** Removes labels from the entries that have any of them. No nftables rule can do that. */
  unlabel(entries: readonly ConntrackEntry[], labels: readonly ConntrackLabel[]): Promise<void> {
    const labelled = entries.filter((entry) => labels.some((label) => hasLabel(entry, label)));
    return this.#change("changed", labelled, (entry) => encodeUnlabelling(entry, labels));
  }

  /** An entry that the kernel refuses does not stop the others. */
  async #change(
    action: string,
    entries: readonly ConntrackEntry[],
    encode: (entry: ConntrackEntry) => Buffer,
  ): Promise<void> {
    if (entries.length === 0) return;
    await this.#withSocket(action, async (socket) => {
      let refusal: KernelError | undefined;
      for (let at = 0; at < entries.length; at += BATCH_SIZE) {
        const { failures } = await socket.send(entries.slice(at, at + BATCH_SIZE).map(encode));
        refusal ??= failures.find(({ error }) => error.errno !== "ENOENT")?.error;
      }
      if (refusal !== undefined) throw refusal;
    });
  }

  async #withSocket(action: string, work: (socket: RequestSocket) => Promise<void>): Promise<void> {
    try {
      await this.#socket.use(work);
    } catch (cause) {
      const { code, message } = AgentError.from(cause, "backend-unavailable");
      throw new AgentError(code, `tracked connections cannot be ${action}: ${message}`, { cause });
    }
  }
}
