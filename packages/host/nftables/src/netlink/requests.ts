/** The requests that read nftables. */
import {
  attributesOf,
  encodeNetfilterMessage,
  hasErrno,
  KernelError,
  netnsOf,
  type RequestSocket,
  requireNetlink,
  withSocket,
} from "@ringwall/netlink";
import { encodeDump, MESSAGE } from "./messages.ts";

const GENERATION_ID = 1;

/** Asks the kernel for all objects of a kind. Empty if their table or set is missing. */
export type Dump = (type: number, family: number, names: readonly string[]) => Promise<Buffer[]>;

/** Any table's transaction marks a dump as interrupted, so `TableDump` decides which ones to repeat. */
export function dumpsOn(socket: RequestSocket): Dump {
  return async (type, family, names) => {
    const messages: Buffer[] = [];
    try {
      const request = encodeDump(type, family, names);
      await socket.dump(request, (message) => messages.push(message), { isQuick: true });
      return messages;
    } catch (thrown) {
      if (hasErrno(thrown, "ENOENT")) return [];
      throw thrown;
    }
  };
}

/**
 * Returns the counter that every transaction increments in the network namespace of `nft`, or undefined
 * if it cannot be read.
 */
export function readGeneration(nft: readonly string[]): Promise<number | undefined> {
  return withSocket("netfilter", netnsOf(nft), async (socket) => {
    const { replies } = await socket.send([
      encodeNetfilterMessage({ type: MESSAGE.getGeneration }),
    ]);
    return replies[0] && attributesOf(replies[0])[GENERATION_ID]?.readUInt32BE(0);
  }).catch(() => undefined);
}

/** Rejects with an `AgentError` that says why, if this process has no netlink or may not use nftables. */
export async function requireNftables(): Promise<void> {
  requireNetlink();
  const request = encodeNetfilterMessage({ type: MESSAGE.getGeneration });
  const { failures } = await withSocket("netfilter", undefined, (socket) => socket.send([request]));
  const refusal = failures.find(({ error }) => hasErrno(error, "EPERM"));
  if (refusal !== undefined) throw new KernelError("EPERM", "this process may not use nftables");
}
