/** Opens netlink sockets, and reads their datagrams. The numbers are from linux/netlink.h and <sys/socket.h>. */
import { closeSync, read, readSync } from "node:fs";
import { promisify } from "node:util";
import { systemCode } from "@ringwall/basics";
import { hasErrno } from "./kernel-error.ts";
import { bind, openSocket, setOption } from "./libc.ts";
import { splitDatagram } from "./messages.ts";
import type { Netns } from "./netns.ts";

const PROTOCOLS = { route: 0, diag: 4, netfilter: 12 } as const;
export type NetlinkProtocol = keyof typeof PROTOCOLS;

const AF_NETLINK = 16;
const SOCK_RAW = 3;
const SOL_SOCKET = 1;
/** SO_SNDBUF and SO_RCVBUF, which a sysctl caps, and their variants that need a privilege instead. */
const BUFFER_OPTIONS = {
  send: { capped: 7, forced: 32 },
  receive: { capped: 8, forced: 33 },
} as const;
export const SOL_NETLINK = 270;
export const NETLINK_OPTION = { addMembership: 1, noEnobufs: 5, capAck: 10, strict: 12 } as const;
const SOCKADDR_NL_BYTES = 12;

/**
 * The kernel fills a dump's datagrams to 32 KiB, and a queued packet has up to 64 KiB. A longer datagram
 * is cut short, which `splitDatagram` notices.
 */
const DATAGRAM_BYTES = 128 * 1024;
/** Other work runs at least this often while a socket is read. */
export const SLICE_MS = 4;

const readInThread = promisify(read);
let scratch: Buffer | undefined;

/** Returns the descriptor of a new socket, for which the kernel queues up to `bufferBytes`. */
export function openNetlink(protocol: NetlinkProtocol, netns: Netns, bufferBytes: number): number {
  const fd = openSocket(netns, AF_NETLINK, SOCK_RAW, PROTOCOLS[protocol]);
  try {
    setBufferSize(fd, "receive", bufferBytes);
    // An error would otherwise repeat its whole request.
    setOption(fd, SOL_NETLINK, NETLINK_OPTION.capAck, 1);
    // Otherwise the kernel ignores the filters of a dump, such as a routing table.
    if (protocol === "route") setOption(fd, SOL_NETLINK, NETLINK_OPTION.strict, 1);
    const address = Buffer.alloc(SOCKADDR_NL_BYTES);
    address.writeUInt16LE(AF_NETLINK);
    bind(fd, address);
    return fd;
  } catch (thrown) {
    closeSync(fd);
    throw thrown;
  }
}

export function setBufferSize(fd: number, buffer: "send" | "receive", bytes: number): void {
  try {
    setOption(fd, SOL_SOCKET, BUFFER_OPTIONS[buffer].forced, bytes);
  } catch (thrown) {
    if (!hasErrno(thrown, "EPERM")) throw thrown;
    setOption(fd, SOL_SOCKET, BUFFER_OPTIONS[buffer].capped, bytes);
  }
}

/**
 * Returns the messages of the next datagram, or undefined if the socket is empty. The read never sleeps,
 * so no signal interrupts it.
 */
export function receive(fd: number): Buffer[] | undefined {
  scratch ??= Buffer.allocUnsafeSlow(DATAGRAM_BYTES);
  try {
    return messagesIn(scratch, readSync(fd, scratch, 0, scratch.length, null));
  } catch (thrown) {
    return ignoreEmpty(thrown);
  }
}

/** Returns a function like `receive` that reads in a thread. Its calls must not overlap. */
export function createThreadReceiver(fd: number): () => Promise<Buffer[] | undefined> {
  const buffer = Buffer.allocUnsafeSlow(DATAGRAM_BYTES);
  return () =>
    readInThread(fd, buffer, 0, buffer.length, null).then(
      ({ bytesRead }) => messagesIn(buffer, bytesRead),
      ignoreEmpty,
    );
}

function messagesIn(buffer: Buffer, length: number): Buffer[] {
  return splitDatagram(Buffer.from(buffer.subarray(0, length)));
}

function ignoreEmpty(thrown: unknown): undefined {
  if (systemCode(thrown) !== "EAGAIN") throw thrown;
  return undefined;
}
