/** Encodes and commits the transactions that need no compiling. */
import {
  encodeAddress,
  encodeAttribute,
  encodeNetfilterMessage,
  FLAG,
  type KernelError,
  type RequestSocket,
} from "@ringwall/netlink";
import type { Command, Transaction } from "../table/commands.ts";
import {
  asTransaction,
  CHAIN,
  ELEMENT,
  ELEMENT_LIST,
  MESSAGE,
  TABLE_ATTRIBUTE,
  type TableId,
} from "./messages.ts";

const LIST_ITEM = 1;
const DATA_VALUE = 1;
/** A pair of IPv6 addresses has 44 bytes, and the length of the list must fit into 16 bits. */
const ELEMENTS_PER_MESSAGE = 1024;

/** A netlink message, and the command or the part of one that it encodes. */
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

/** Returns undefined unless the transaction only adds and deletes regular chains and bare addresses. */
export function encodeBatch(table: TableId, transaction: Transaction): Batch | undefined {
  if (!transaction.every(isEncodable)) return undefined;
  const tableName = encodeAttribute(TABLE_ATTRIBUTE, table.name);
  return transaction.flatMap(split).map((command) => {
    const [type, ...attributes] = encodeCommand(command);
    const flags = command.verb === "add" ? FLAG.create : 0;
    const header = { type, flags, family: table.family };
    return { command, message: encodeNetfilterMessage(header, [tableName, ...attributes]) };
  });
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

type Encodable = Exclude<Command, { kind: "script" }>;

function isEncodable(command: Command): command is Encodable {
  if (command.kind === "elements") return command.areAddresses;
  return command.kind === "chain" && command.verb !== "flush";
}

function split(command: Encodable): Encodable[] {
  if (command.kind !== "elements") return [command];
  const { elements } = command;
  return Array.from({ length: Math.ceil(elements.length / ELEMENTS_PER_MESSAGE) }, (_, part) => ({
    ...command,
    elements: elements.slice(part * ELEMENTS_PER_MESSAGE, (part + 1) * ELEMENTS_PER_MESSAGE),
  }));
}

function encodeCommand(command: Encodable): [type: number, ...attributes: Buffer[]] {
  const adds = command.verb === "add";
  if (command.kind !== "elements")
    return [
      adds ? MESSAGE.newChain : MESSAGE.deleteChain,
      encodeAttribute(CHAIN.name, command.name),
    ];
  return [
    adds ? MESSAGE.newElements : MESSAGE.deleteElements,
    encodeAttribute(ELEMENT_LIST.set, command.set),
    encodeAttribute(ELEMENT_LIST.elements, command.elements.map(encodeElement)),
  ];
}

/** Encodes an address, or a pair such as `10.0.0.1 . 10.0.0.2`. The kernel refuses a key of the wrong length. */
function encodeElement(element: string): Buffer {
  const encode = (address: string): Buffer => encodeAddress(address) ?? Buffer.alloc(0);
  const key = element.includes(" ")
    ? Buffer.concat(element.split(" . ").map(encode))
    : encode(element);
  const value = encodeAttribute(DATA_VALUE, key);
  return encodeAttribute(LIST_ITEM, [encodeAttribute(ELEMENT.key, [value])]);
}
