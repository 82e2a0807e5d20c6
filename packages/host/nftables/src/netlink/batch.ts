/** Encodes and commits the transactions that do not need nft. */
import type { KernelError, RequestSocket } from "@ringwall/netlink";
import type { Command, Transaction } from "../table/commands.ts";
import { CommandEncoder, isEncodable } from "./encode-commands.ts";
import { asTransaction, type TableId } from "./messages.ts";

/** A netlink message, and the command that it is part of. */
interface Step {
  readonly command: Command;
  readonly message: Buffer;
}

export type Batch = readonly Step[];

/** Why the kernel has refused a batch. Nothing of it has then taken effect. */
export interface Refusal {
  readonly error: KernelError;
  /** Undefined if no single command is at fault. */
  readonly command: Command | undefined;
}

/** Returns undefined if any command needs nft. */
export function encodeBatch(table: TableId, transaction: Transaction): Batch | undefined {
  if (!transaction.every(isEncodable)) return undefined;
  const encoder = new CommandEncoder(table);
  return transaction.flatMap((command) =>
    encoder.encode(command).map((message) => ({ command, message })),
  );
}

/** Returns undefined once the kernel has committed the batch. Rejects if the socket fails. */
export async function commitBatch(
  socket: RequestSocket,
  batch: Batch,
): Promise<Refusal | undefined> {
  const { failures } = await socket.send(asTransaction(batch.map(({ message }) => message)));
  const [first] = failures;
  return first && { error: first.error, command: batch[first.index - 1]?.command };
}

/**
 * Waits until every packet that is now in a chain has left it.
 *
 * A commit does not wait for packets, but the abort of a refused batch does, before the kernel answers
 * (`synchronize_rcu` in `__nf_tables_abort`, net/netfilter/nf_tables_api.c). No table has this chain.
 */
export async function waitForPackets(socket: RequestSocket, table: TableId): Promise<void> {
  const batch = encodeBatch(table, [{ kind: "chain", verb: "delete", name: "no such chain" }]);
  const refusal = await commitBatch(socket, batch ?? []);
  if (refusal !== undefined && refusal.error.errno !== "ENOENT") throw refusal.error;
}
