const TCP = 6;
const TCP_HEADER_BYTES = 20;
const RESET_AND_ACK = 0x14;

/** Turns a TCP segment into the reset that its sender would send in its place. `start` is that of its TCP header. */
export function toReset(packet: Buffer, start: number): Buffer {
  const isV4 = packet.readUInt8(0) >> 4 === 4;
  const reset = Buffer.from(packet.subarray(0, start + TCP_HEADER_BYTES));
  const tcp = reset.subarray(start);
  tcp.fill(0, 12).set([(TCP_HEADER_BYTES / 4) << 4, RESET_AND_ACK], 12);
  const addresses = isV4 ? reset.subarray(12, 20) : reset.subarray(8, 40);
  tcp.writeUInt16BE(
    checksum(Buffer.concat([addresses, Buffer.of(0, TCP, 0, TCP_HEADER_BYTES), tcp])),
    16,
  );
  if (isV4) {
    reset.writeUInt16BE(reset.length, 2);
    reset.writeUInt16BE(checksum(reset.fill(0, 10, 12).subarray(0, start)), 10);
  } else {
    reset.writeUInt16BE(reset.length - 40, 4);
  }
  return reset;
}

/** RFC 1071, for an even number of bytes. */
function checksum(bytes: Buffer): number {
  let sum = 0;
  for (let at = 0; at < bytes.length; at += 2) sum += bytes.readUInt16BE(at);
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >>> 16);
  return 0xffff - sum;
}
