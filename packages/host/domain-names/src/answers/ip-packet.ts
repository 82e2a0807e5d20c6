/** Reads the IP header of a packet, and its UDP or TCP header. */
import { formatIp } from "@ringwall/addresses";

export interface Packet {
  /** Address and port, as opaque text. */
  readonly source: string;
  readonly destination: string;
  readonly ports: Readonly<Record<"source" | "destination", number>>;
  readonly payload: Buffer;
  readonly tcp?: TcpHeader;
}

export interface TcpHeader {
  readonly sequence: number;
  readonly acknowledged: number;
  /** False if `acknowledged` means nothing. */
  readonly isAck: boolean;
  /** Its position in the IP packet. */
  readonly start: number;
  readonly isSyn: boolean;
  readonly isFin: boolean;
  readonly isReset: boolean;
}

const TCP = 6;
const UDP = 17;
/** Hop-by-hop options, routing and destination options. */
const IPV6_EXTENSIONS = [0, 43, 60];

/** Returns undefined for other protocols, short packets and fragments. The kernel joins fragments. */
export function readPacket(packet: Uint8Array): Packet | undefined {
  const bytes = Buffer.from(packet.buffer, packet.byteOffset, packet.length);
  if (bytes.length < 28) return undefined;
  const isV4 = bytes.readUInt8(0) >> 4 === 4;
  if (isV4 && (bytes.readUInt16BE(6) & 0x3fff) !== 0) return undefined;
  let protocol = bytes.readUInt8(isV4 ? 9 : 6);
  let start = isV4 ? 4 * (bytes.readUInt8(0) & 0xf) : 40;
  while (!isV4 && IPV6_EXTENSIONS.includes(protocol) && start + 8 <= bytes.length) {
    protocol = bytes.readUInt8(start);
    start += 8 * (bytes.readUInt8(start + 1) + 1);
  }
  const body = bytes.subarray(start);
  if (body.length < 8) return undefined;
  const ports = { source: body.readUInt16BE(0), destination: body.readUInt16BE(2) };
  const [at, size] = isV4 ? [12, 4] : [8, 16];
  const source = bytes.toString("hex", at, at + size) + body.toString("hex", 0, 2);
  const destination = bytes.toString("hex", at + size, at + 2 * size) + body.toString("hex", 2, 4);
  if (protocol === UDP)
    return { source, destination, ports, payload: body.subarray(8, body.readUInt16BE(4)) };
  if (protocol !== TCP || body.length < 20) return undefined;
  const flags = body.readUInt8(13);
  const tcp = {
    sequence: body.readUInt32BE(4),
    acknowledged: body.readUInt32BE(8),
    isAck: (flags & 16) !== 0,
    start,
    isFin: (flags & 1) !== 0,
    isSyn: (flags & 2) !== 0,
    isReset: (flags & 4) !== 0,
  };
  return { source, destination, ports, payload: body.subarray(4 * (body.readUInt8(12) >> 4)), tcp };
}

/** Returns an address in the IP header, or the empty string for a short packet. */
export function readAddress(packet: Buffer, end: "source" | "destination"): string {
  const [first, size] = (packet[0] ?? 0) >> 4 === 4 ? [12, 4] : [8, 16];
  const at = end === "source" ? first : first + size;
  if (packet.length < at + size) return "";
  return formatIp(
    Array.from({ length: size / 2 }, (_, group) => packet.readUInt16BE(at + 2 * group)),
  );
}
