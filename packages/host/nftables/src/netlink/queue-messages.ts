/** The numbers are from linux/netfilter/{nfnetlink_queue,nfnetlink_log,nf_tables,xt_NFQUEUE}.h. */
import {
  attributesOf,
  encodeAttribute,
  encodeNetfilterMessage,
  encodeNumbers,
  FLAG,
  readNumber,
  readString,
  typeOf,
} from "@ringwall/netlink";
import { asTransaction, parseTableId } from "./messages.ts";

const TYPES = {
  queued: 0x300,
  verdict: 0x301,
  configureQueue: 0x302,
  verdicts: 0x303,
  logged: 0x400,
  configureLog: 0x401,
  newRule: 0xa06,
} as const;
const QUEUE = { command: 1, copy: 2, length: 3, mask: 4, flags: 5 } as const;
const QUEUED = { header: 1, verdict: 2, link: 5, bridgePort: 7, payload: 10 } as const;
const LOG = { command: 1, copy: 2, threshold: 5 } as const;
const LOGGED = { payload: 9, prefix: 10 } as const;
const RULE = { table: 1, chain: 2, expressions: 4 } as const;
const EXPRESSION = { item: 1, name: 1, data: 2 } as const;
const TARGET = { name: 1, revision: 2, options: 3 } as const;
const BIND = 1;
const ACCEPT = 1;
const BYPASS = 1;
const FAIL_OPEN = 1;
/** Spares the kernel from splitting offloaded packets and computing their checksums. */
const KEEP_OFFLOADS = 4;
const COPY_PACKET = 2;
const WHOLE_PACKET = 0xffff;

export type SeenPacket =
  /** `port` is the index of the bridge port or interface at which it arrived, or 0. */
  | { readonly kind: "held"; readonly bytes: Buffer; readonly id: number; readonly port: number }
  | { readonly kind: "copy"; readonly bytes: Buffer; readonly prefix: string };

export function decodePacket(message: Buffer): SeenPacket | undefined {
  const type = typeOf(message);
  if (type !== TYPES.queued && type !== TYPES.logged) return undefined;
  const values = attributesOf(message);
  const bytes = values[type === TYPES.queued ? QUEUED.payload : LOGGED.payload] ?? Buffer.alloc(0);
  if (type === TYPES.logged)
    return { kind: "copy", bytes, prefix: readString(values[LOGGED.prefix]) };
  const port = readNumber(values[QUEUED.bridgePort] ?? values[QUEUED.link]);
  return { kind: "held", bytes, id: values[QUEUED.header]?.readUInt32BE(0) ?? 0, port };
}

/** A packet goes on unseen while `length` others wait. */
export function bindQueue(resource: number, length: number, copied = WHOLE_PACKET): Buffer {
  return encodeNetfilterMessage({ type: TYPES.configureQueue, flags: FLAG.acknowledge, resource }, [
    encodeAttribute(QUEUE.command, Buffer.of(BIND, 0, 0, 0)),
    encodeAttribute(QUEUE.copy, copyMode(copied)),
    encodeAttribute(QUEUE.length, encodeNumbers(length)),
    encodeAttribute(QUEUE.mask, encodeNumbers(FAIL_OPEN | KEEP_OFFLOADS)),
    encodeAttribute(QUEUE.flags, encodeNumbers(FAIL_OPEN | KEEP_OFFLOADS)),
  ]);
}

/** Copies are not batched, so a query always arrives before its answer. */
export function bindLogGroup(resource: number): Buffer {
  return encodeNetfilterMessage({ type: TYPES.configureLog, flags: FLAG.acknowledge, resource }, [
    encodeAttribute(LOG.command, Buffer.of(BIND)),
    encodeAttribute(LOG.copy, copyMode(WHOLE_PACKET)),
    encodeAttribute(LOG.threshold, encodeNumbers(1)),
  ]);
}

function copyMode(bytes: number): Buffer {
  return Buffer.concat([encodeNumbers(bytes), Buffer.of(COPY_PACKET, 0)]);
}

export function releaseUpTo(resource: number, id: number): Buffer {
  return encodeNetfilterMessage({ type: TYPES.verdicts, resource }, [
    encodeAttribute(QUEUED.verdict, encodeNumbers(ACCEPT, id)),
  ]);
}

/** Releases one packet, with other contents if they are given. */
export function release(resource: number, id: number, contents?: Buffer): Buffer {
  return encodeNetfilterMessage({ type: TYPES.verdict, resource }, [
    encodeAttribute(QUEUED.verdict, encodeNumbers(ACCEPT, id)),
    ...(contents ? [encodeAttribute(QUEUED.payload, contents)] : []),
  ]);
}

/** The kernel refuses these messages if the queue belongs to another socket. */
export function queueFallbacks(resource: number): Record<"onSilence" | "onExit", Buffer> {
  // Ids wrap around, and a verdict covers the half before its id.
  const releaseAll = [2 ** 31 - 1, 2 ** 32 - 1, 2 ** 31 - 1].map((id) => releaseUpTo(resource, id));
  // A queue without room lets every packet pass.
  const shut = encodeNetfilterMessage({ type: TYPES.configureQueue, resource }, [
    encodeAttribute(QUEUE.length, encodeNumbers(0)),
  ]);
  return { onSilence: Buffer.concat(releaseAll), onExit: Buffer.concat([shut, ...releaseAll]) };
}

/** Returns a transaction that appends iptables' NFQUEUE target to a chain. nft cannot write it. */
export function appendQueueTarget(table: string, chain: string, queue: number): Buffer[] {
  const { family, name } = parseTableId(table);
  const queueCount = 1;
  const target = encodeAttribute(EXPRESSION.item, [
    encodeAttribute(EXPRESSION.name, "target"),
    encodeAttribute(EXPRESSION.data, [
      encodeAttribute(TARGET.name, "NFQUEUE"),
      encodeAttribute(TARGET.revision, encodeNumbers(3)),
      encodeAttribute(
        TARGET.options,
        Buffer.from(Uint16Array.of(queue, queueCount, BYPASS, 0).buffer),
      ),
    ]),
  ]);
  return asTransaction([
    encodeNetfilterMessage(
      { type: TYPES.newRule, flags: FLAG.acknowledge | FLAG.create | FLAG.append, family },
      [
        encodeAttribute(RULE.table, name),
        encodeAttribute(RULE.chain, chain),
        encodeAttribute(RULE.expressions, [target]),
      ],
    ),
  ]);
}
