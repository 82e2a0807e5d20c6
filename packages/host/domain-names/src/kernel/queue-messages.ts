/** The numbers are from linux/netfilter/{nfnetlink_queue,nfnetlink_log,nf_tables,xt_NFQUEUE}.h. */
import {
  ACKNOWLEDGED_REQUEST,
  attributesOf,
  encodeAttribute,
  encodeMessage,
  type PacketFallbacks,
  parseTableId,
  REQUEST,
  readString,
  typeOf,
} from "@ringwall/nftables/netlink";
import { MAX_QUEUED_PACKETS } from "../limits.ts";

const TYPES = {
  beginBatch: 16,
  endBatch: 17,
  queued: 0x300,
  verdict: 0x301,
  configureQueue: 0x302,
  verdicts: 0x303,
  logged: 0x400,
  configureLog: 0x401,
  newRule: 0xa06,
} as const;
const QUEUE = { command: 1, copy: 2, length: 3, mask: 4, flags: 5 } as const;
const QUEUED = { header: 1, verdict: 2, payload: 10 } as const;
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
const COPY_WHOLE_PACKETS = Buffer.of(0, 0, 0xff, 0xff, 2, 0);
const NFTABLES = 10;
const CREATE_AND_APPEND = 0xc00;

export type SeenPacket =
  | { readonly kind: "held"; readonly bytes: Buffer; readonly id: number }
  | { readonly kind: "copy"; readonly bytes: Buffer; readonly prefix: string };

export function decodePacket(message: Buffer): SeenPacket | undefined {
  const type = typeOf(message);
  if (type !== TYPES.queued && type !== TYPES.logged) return undefined;
  const values = attributesOf(message);
  const bytes = values[type === TYPES.queued ? QUEUED.payload : LOGGED.payload] ?? Buffer.alloc(0);
  return type === TYPES.queued
    ? { kind: "held", bytes, id: values[QUEUED.header]?.readUInt32BE(0) ?? 0 }
    : { kind: "copy", bytes, prefix: readString(values[LOGGED.prefix]) };
}

export function bindQueue(resource: number): Buffer {
  return encodeMessage({ type: TYPES.configureQueue, flags: ACKNOWLEDGED_REQUEST, resource }, [
    encodeAttribute(QUEUE.command, Buffer.of(BIND, 0, 0, 0)),
    encodeAttribute(QUEUE.copy, COPY_WHOLE_PACKETS),
    encodeAttribute(QUEUE.length, numbers(MAX_QUEUED_PACKETS)),
    encodeAttribute(QUEUE.mask, numbers(FAIL_OPEN | KEEP_OFFLOADS)),
    encodeAttribute(QUEUE.flags, numbers(FAIL_OPEN | KEEP_OFFLOADS)),
  ]);
}

/** Copies are not batched, so a query always arrives before its answer. */
export function bindLogGroup(resource: number): Buffer {
  return encodeMessage({ type: TYPES.configureLog, flags: ACKNOWLEDGED_REQUEST, resource }, [
    encodeAttribute(LOG.command, Buffer.of(BIND)),
    encodeAttribute(LOG.copy, COPY_WHOLE_PACKETS),
    encodeAttribute(LOG.threshold, numbers(1)),
  ]);
}

export function releaseUpTo(resource: number, id: number): Buffer {
  return encodeMessage({ type: TYPES.verdicts, flags: REQUEST, resource }, [
    encodeAttribute(QUEUED.verdict, numbers(ACCEPT, id)),
  ]);
}

/** Releases one packet with other contents. */
export function releaseAs(resource: number, id: number, packet: Buffer): Buffer {
  return encodeMessage({ type: TYPES.verdict, flags: REQUEST, resource }, [
    encodeAttribute(QUEUED.verdict, numbers(ACCEPT, id)),
    encodeAttribute(QUEUED.payload, packet),
  ]);
}

/** The kernel refuses these messages if the queue belongs to another socket. */
export function queueFallbacks(resource: number): PacketFallbacks {
  // Ids wrap around, and a verdict covers the half before its id.
  const releaseAll = [2 ** 31 - 1, 2 ** 32 - 1, 2 ** 31 - 1].map((id) => releaseUpTo(resource, id));
  // A queue without room lets every packet pass.
  const shut = encodeMessage({ type: TYPES.configureQueue, flags: REQUEST, resource }, [
    encodeAttribute(QUEUE.length, numbers(0)),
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
      encodeAttribute(TARGET.revision, numbers(3)),
      encodeAttribute(
        TARGET.options,
        Buffer.from(Uint16Array.of(queue, queueCount, BYPASS, 0).buffer),
      ),
    ]),
  ]);
  return [
    encodeMessage({ type: TYPES.beginBatch, flags: REQUEST, resource: NFTABLES }),
    encodeMessage(
      { type: TYPES.newRule, flags: ACKNOWLEDGED_REQUEST | CREATE_AND_APPEND, family },
      [
        encodeAttribute(RULE.table, name),
        encodeAttribute(RULE.chain, chain),
        encodeAttribute(RULE.expressions, [target]),
      ],
    ),
    encodeMessage({ type: TYPES.endBatch, flags: REQUEST, resource: NFTABLES }),
  ];
}

function numbers(...values: number[]): Buffer {
  const bytes = Buffer.alloc(4 * values.length);
  for (const [index, value] of values.entries()) bytes.writeUInt32BE(value, 4 * index);
  return bytes;
}
