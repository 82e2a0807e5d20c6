/** Lists listening TCP sockets through sock_diag(7), which needs no privilege. The numbers are from linux/inet_diag.h. */
import {
  attributesOf,
  encodeMessage,
  FLAG,
  HEADER_BYTES,
  readAddress,
  withSocket,
} from "@ringwall/netlink";

const SOCK_DIAG_BY_FAMILY = 20;
const FAMILIES = [
  { family: 2, addressBytes: 4 },
  { family: 10, addressBytes: 16 },
] as const;
const IPPROTO_TCP = 6;
const TCP_LISTEN = 10;
const REQUEST_BYTES = 56;
/** The size of `inet_diag_msg`, and the offsets of its fields. */
const REPLY = { bytes: 72, port: 4, address: 8, uid: 64, inode: 68 } as const;
const INET_DIAG_CGROUP_ID = 21;

export interface TcpListener {
  readonly address: string;
  readonly port: number;
  readonly uid: number;
  readonly inode: number;
  /** The inode number of the cgroup v2 in which the socket was made. */
  readonly cgroup: bigint | undefined;
}

/** Returns the listeners of this network namespace. Rejects with an `AgentError`. */
export function listTcpListeners(): Promise<TcpListener[]> {
  return withSocket("diag", undefined, async (socket) => {
    const listeners: TcpListener[] = [];
    for (const { family, addressBytes } of FAMILIES) {
      const request = Buffer.alloc(REQUEST_BYTES);
      request.set([family, IPPROTO_TCP]);
      request.writeUInt32LE(1 << TCP_LISTEN, 4);
      await socket.dump(encodeMessage(SOCK_DIAG_BY_FAMILY, FLAG.dump, [request]), (message) => {
        const fields = message.subarray(HEADER_BYTES);
        listeners.push({
          address: readAddress(fields.subarray(REPLY.address, REPLY.address + addressBytes)),
          port: fields.readUInt16BE(REPLY.port),
          uid: fields.readUInt32LE(REPLY.uid),
          inode: fields.readUInt32LE(REPLY.inode),
          cgroup: attributesOf(message, REPLY.bytes)[INET_DIAG_CGROUP_ID]?.readBigUInt64LE(),
        });
      });
    }
    return listeners;
  });
}
