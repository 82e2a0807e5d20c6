/** The numbers are from <sys/socket.h>, and the addresses are those of ip(7) and ipv6(7). */
import { closeSync } from "node:fs";
import { openSocket, setOption, startConnecting } from "./libc.ts";
import type { Netns } from "./netns.ts";

const SOCK_STREAM = 1;
const [SOL_SOCKET, SO_PRIORITY] = [1, 12];
const LOOPBACK = {
  4: { family: 2, bytes: 16, at: 4, address: [127, 0, 0, 1] },
  6: { family: 10, bytes: 28, at: 23, address: [1] },
} as const;

/** One SYN to a loopback port. */
export interface Syn {
  readonly ipVersion: 4 | 6;
  readonly port: number;
  /** The packet's priority, which Node's own sockets cannot set. */
  readonly priority: number;
}

/** Sends a SYN, and forgets its connection. Throws an `AgentError`. */
export function sendSyn(netns: Netns, { ipVersion, port, priority }: Syn): void {
  const { family, bytes, at, address } = LOOPBACK[ipVersion];
  const target = Buffer.alloc(bytes);
  target.writeUInt16LE(family, 0);
  target.writeUInt16BE(port, 2);
  target.set(address, at);
  const fd = openSocket(netns, family, SOCK_STREAM, 0);
  try {
    setOption(fd, SOL_SOCKET, SO_PRIORITY, priority);
    startConnecting(fd, target);
  } finally {
    closeSync(fd);
  }
}
