/** Builds first packets that connection tracking accepts as valid, without their IP header. */
import { parseIp } from "@ringwall/addresses";
import type { Packet } from "../oracle/packets.ts";

const SOURCE_PORT = 40_000;
const [ICMP, TCP, UDP, AH, ICMPV6, VRRP, SCTP] = [1, 6, 17, 51, 58, 112, 132];

/** Returns the bytes that follow the IP header. */
export function payloadOf(packet: Packet): Buffer {
  const { protocol, port } = packet;
  switch (protocol) {
    case TCP:
      // A SYN with sequence number 1, a header of five words and a window of 1024 bytes.
      return withChecksum([SOURCE_PORT, port, 0, 1, 0, 0, 0x5002, 1024, 0, 0], 8, packet);
    case UDP:
      return withChecksum([SOURCE_PORT, port, 8, 0], 3, packet);
    case ICMP:
      return withChecksum([port << 8, 0, 1, 1, 0, 0, 0, 0, 0, 0], 1, undefined);
    case ICMPV6:
      // The kernel fills in this checksum.
      return bytesOf([port << 8, 0, 1, 1, 0, 0, 0, 0]);
    case SCTP: {
      // The common header and an INIT chunk (RFC 9260, 3.3.2).
      const bytes = bytesOf([SOURCE_PORT, port, 0, 0, 0, 0, 0x0100, 20, 0, 1, 1, 0, 1, 1, 0, 1]);
      bytes.writeUInt32LE(crc32c(bytes), 8);
      return bytes;
    }
    case AH:
      // A header of 24 bytes, followed by 8 bytes of VRRP.
      return bytesOf([(VRRP << 8) | 4, ...new Array<number>(15).fill(0)]);
    default:
      return Buffer.alloc(20);
  }
}

/** Stores the Internet checksum in word `at`. With `packet`, it covers the pseudo-header too. */
function withChecksum(words: readonly number[], at: number, packet: Packet | undefined): Buffer {
  const pseudo = packet && [
    ...[packet.source, packet.destination].flatMap((address) => parseIp(address) ?? []),
    packet.protocol,
    2 * words.length,
  ];
  const sum = [...(pseudo ?? []), ...words].reduce((total, word) => total + word, 0);
  return bytesOf(words.with(at, 0xffff - (sum % 0xffff)));
}

function bytesOf(words: readonly number[]): Buffer {
  return Buffer.from(words.flatMap((word) => [word >> 8, word & 0xff]));
}

function crc32c(bytes: Uint8Array): number {
  let crc = ~0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f6_3b78 : 0);
  }
  return ~crc >>> 0;
}
